import com.amazonaws.services.schemaregistry.common.configs.GlueSchemaRegistryConfiguration;
import com.amazonaws.services.schemaregistry.serializers.GlueSchemaRegistrySerializerFactory;
import com.amazonaws.services.schemaregistry.serializers.SerializationDataEncoder;
import com.amazonaws.services.schemaregistry.serializers.json.JsonDataWithSchema;
import com.amazonaws.services.schemaregistry.utils.apicurio.FileDescriptorUtils;
import com.google.protobuf.DynamicMessage;
import java.nio.file.*;
import java.util.*;
import org.apache.avro.Schema;
import org.apache.avro.generic.GenericRecordBuilder;
import software.amazon.awssdk.services.glue.model.DataFormat;

/**
 * Glue.java AVSC PROTO prints a line of records.jsonl for each format and compression of AWS Glue's serializers. It uses only
 * their encoders, which have no client for AWS.
 */
public class Glue {
    public static void main(String[] args) throws Exception {
        var avro = new GenericRecordBuilder(new Schema.Parser().parse(Files.readString(Path.of(args[0])))).set("page", "home").build();
        var file = FileDescriptorUtils.protoFileToFileDescriptor(Files.readString(Path.of(args[1])), "visit.proto", Optional.of("web"));
        var type = file.findMessageTypeByName("Visit");
        var protobuf = DynamicMessage.newBuilder(type).setField(type.findFieldByName("page"), "home").build();
        var json = JsonDataWithSchema.builder("{\"type\":\"object\"}", "{\"page\":\"home\"}").build();
        var values = Map.of(DataFormat.AVRO, avro, DataFormat.PROTOBUF, protobuf, DataFormat.JSON, json);
        for (var compression : List.of("NONE", "ZLIB")) {
            var config = new GlueSchemaRegistryConfiguration(Map.of("region", "none", "compression", compression));
            values.forEach((format, value) -> {
                var payload = new GlueSchemaRegistrySerializerFactory().getInstance(format, config).serialize(value);
                var framed = new SerializationDataEncoder(config).write(payload, UUID.randomUUID());
                System.out.printf("{\"key\":\"%s\",\"value\":{\"base64\":\"%s\"}}%n", format, Base64.getEncoder().encodeToString(framed));
            });
        }
    }
}
