import java.io.*;
import java.math.BigInteger;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.*;
import org.apache.avro.Schema;
import org.apache.avro.generic.*;
import org.apache.avro.io.*;
import org.apache.avro.util.RandomData;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.*;

/**
 * Avro.java produce|check BROKER TOPIC SCHEMA ID COUNT produces random values with Apache Avro's library, or checks that a
 * topic has the same ones.
 */
public class Avro {
    public static void main(String[] args) throws Exception {
        var config = Map.<String, Object>of("bootstrap.servers", args[1]);
        var schema = new Schema.Parser().parse(new File(args[3]));
        var prefix = ByteBuffer.allocate(5).put((byte) 0).putInt(Integer.parseInt(args[4])).array();
        var payloads = new ArrayList<byte[]>();
        for (var value : new RandomData(schema, Integer.parseInt(args[5]), 1)) {
            var record = (GenericRecord) value; // RandomData gives a decimal any bytes, also none
            record.put("price", ByteBuffer.wrap(BigInteger.valueOf((long) record.get("large") >> payloads.size()).toByteArray()));
            var out = new ByteArrayOutputStream();
            out.write(prefix);
            new GenericDatumWriter<>(schema).write(value, EncoderFactory.get().directBinaryEncoder(out, null));
            payloads.add(out.toByteArray());
        }
        if (args[0].equals("produce")) {
            try (var producer = new KafkaProducer<>(config, new ByteArraySerializer(), new ByteArraySerializer())) {
                payloads.forEach(payload -> producer.send(new ProducerRecord<>(args[2], payload)));
            }
            return;
        }
        try (var consumer = new KafkaConsumer<>(config, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            var partition = new TopicPartition(args[2], 0);
            consumer.assign(List.of(partition));
            consumer.seek(partition, 0);
            int same = 0;
            for (long end = consumer.endOffsets(List.of(partition)).get(partition); consumer.position(partition) < end; ) {
                for (var record : consumer.poll(Duration.ofSeconds(1))) {
                    Object got = read(schema, prefix, record.value()), want = read(schema, prefix, payloads.get(same));
                    if (!got.equals(want)) {
                        throw new AssertionError("offset " + same + ": got " + got + ", want " + want);
                    }
                    same++;
                }
            }
            System.out.println(same);
        }
    }

    static Object read(Schema schema, byte[] prefix, byte[] data) throws IOException {
        var decoder = DecoderFactory.get().binaryDecoder(data, prefix.length, data.length - prefix.length, null);
        var value = new GenericDatumReader<>(schema).read(null, decoder);
        if (!Arrays.equals(prefix, Arrays.copyOf(data, prefix.length)) || !decoder.isEnd()) {
            throw new AssertionError("another ID, or bytes after the value: " + HexFormat.of().formatHex(data));
        }
        return value;
    }
}
