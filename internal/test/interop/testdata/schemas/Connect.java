import java.math.BigDecimal;
import java.util.List;
import java.util.Map;
import org.apache.kafka.connect.data.*;
import org.apache.kafka.connect.json.JsonConverter;

/** Connect.java prints what Kafka Connect's JsonConverter writes for a struct in each format of decimals, and without a schema. */
public class Connect {
    public static void main(String[] args) {
        var variable = SchemaBuilder.struct().name("io.debezium.data.VariableScaleDecimal")
                .field("scale", Schema.INT32_SCHEMA).field("value", Schema.BYTES_SCHEMA).build();
        var schema = SchemaBuilder.struct()
                .field("prices", SchemaBuilder.array(Decimal.builder(2).optional().build()).build())
                .field("rates", SchemaBuilder.map(Schema.STRING_SCHEMA, Decimal.schema(9)).build())
                .field("days", SchemaBuilder.map(Schema.INT32_SCHEMA, Date.SCHEMA).build())
                .field("time", Time.SCHEMA)
                .field("at", Timestamp.SCHEMA)
                .field("local", SchemaBuilder.int64().name("io.debezium.time.MicroTimestamp").build())
                .field("variable", variable)
                .field("real", Schema.FLOAT64_SCHEMA)
                .field("data", Schema.BYTES_SCHEMA)
                .build();
        var value = new Struct(schema)
                .put("prices", List.of(new BigDecimal("12.50"), new BigDecimal("-12345678901234567890.01")))
                .put("rates", Map.of("a", new BigDecimal("0.000000010")))
                .put("days", Map.of(7, new java.util.Date(-86_400_000)))
                .put("time", new java.util.Date(50_400_123))
                .put("at", new java.util.Date(1_797_516_000_123L))
                .put("local", 1_797_516_000_000_001L)
                .put("variable", new Struct(variable).put("scale", 3).put("value", new byte[] {-1}))
                .put("real", Double.NaN)
                .put("data", new byte[] {1, -1});
        print("BASE64", schema, value);
        print("NUMERIC", schema, value);
        print("BASE64", null, Map.of("a", 1));
        print("BASE64", Schema.OPTIONAL_STRING_SCHEMA, null);
    }

    static void print(String decimals, Schema schema, Object value) {
        var converter = new JsonConverter();
        converter.configure(Map.of("decimal.format", decimals), false);
        System.out.println(new String(converter.fromConnectData("t", schema, value)));
    }
}
