import com.google.protobuf.DescriptorProtos.*;
import com.google.protobuf.Descriptors;
import com.google.protobuf.DynamicMessage;
import io.apicurio.registry.serde.avro.AvroKafkaSerializer;
import io.apicurio.registry.serde.protobuf.ProtobufKafkaSerializer;
import java.util.*;
import org.apache.avro.Schema;
import org.apache.avro.generic.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.serialization.StringSerializer;

/** Apicurio.java BROKER REGISTRY produces a record to a topic for each way in which Apicurio's serializers write an ID. */
public class Apicurio {
    static String broker, registry;

    static void produce(String topic, Class<?> serializer, Object value, String... settings) throws Exception {
        var config = new HashMap<String, Object>(Map.of("bootstrap.servers", broker, "key.serializer", StringSerializer.class,
            "value.serializer", serializer, "apicurio.registry.url", registry + "/apis/registry/v2", "apicurio.registry.auto-register", true));
        for (var setting : settings) {
            config.put("apicurio.registry." + setting.split("=")[0], setting.split("=")[1]);
        }
        try (var producer = new KafkaProducer<String, Object>(config)) {
            producer.send(new ProducerRecord<>(topic, "k", value)).get();
        }
    }

    public static void main(String[] args) throws Exception {
        broker = args[0];
        registry = args[1];
        // The serializer registers the enum as a reference. Each topic gets a new global ID, but the same content ID.
        var schema = new Schema.Parser().parse("""
            {"type":"record","name":"Order","fields":[{"name":"id","type":"string"},
              {"name":"state","type":{"type":"enum","name":"State","symbols":["NEW","PAID"]}}]}""");
        var order = new GenericRecordBuilder(schema).set("id", "a1").set("state", new GenericData.EnumSymbol(schema.getField("state").schema(), "PAID")).build();
        produce("apicurio.avro.header", AvroKafkaSerializer.class, order);
        produce("apicurio.avro.prefix", AvroKafkaSerializer.class, order, "headers.enabled=false");
        produce("apicurio.avro.json", AvroKafkaSerializer.class, order, "avro.encoding=JSON");
        produce("apicurio.avro.content-header", AvroKafkaSerializer.class, order, "use-id=contentId");
        produce("apicurio.avro.content-prefix", AvroKafkaSerializer.class, order, "use-id=contentId", "headers.enabled=false");

        var field = FieldDescriptorProto.newBuilder().setNumber(1).setType(FieldDescriptorProto.Type.TYPE_INT32);
        var file = FileDescriptorProto.newBuilder().setName("shop.proto").setPackage("shop").setSyntax("proto3")
            .addMessageType(DescriptorProto.newBuilder().setName("First").addField(field.setName("other")))
            .addMessageType(DescriptorProto.newBuilder().setName("Second").addField(field.setName("count")));
        var second = Descriptors.FileDescriptor.buildFrom(file.build(), new Descriptors.FileDescriptor[0]).findMessageTypeByName("Second");
        var message = DynamicMessage.newBuilder(second).setField(second.findFieldByName("count"), 7).build();
        produce("apicurio.protobuf.header", ProtobufKafkaSerializer.class, message);
        produce("apicurio.protobuf.prefix", ProtobufKafkaSerializer.class, message, "headers.enabled=false");
        produce("apicurio.protobuf.four-bytes", ProtobufKafkaSerializer.class, message, "headers.enabled=false", "use-id=contentId", "as-confluent=true");
        System.exit(0); // the registry's client leaves threads behind
    }
}
