import java.util.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.*;
import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.connect.mirror.Checkpoint;
import org.apache.kafka.connect.mirror.Heartbeat;
import org.apache.kafka.streams.kstream.*;
import org.apache.kafka.streams.kstream.internals.*;
import org.apache.kafka.streams.state.internals.WindowKeySchema;

/** Streams.java BROKER produces the keys and values of Kafka Streams, and the records of MirrorMaker. */
public class Streams {
    static byte[] call(Object record, String name) throws Exception {
        var method = record.getClass().getDeclaredMethod(name);
        method.setAccessible(true);
        return (byte[]) method.invoke(record);
    }

    public static void main(String[] args) throws Exception {
        final long start = 1797516000000L;
        var bytes = new ByteArraySerializer();
        try (var producer = new KafkaProducer<>(Map.<String, Object>of("bootstrap.servers", args[0]), bytes, bytes)) {
            var count = new LongSerializer().serialize("", 1L << 24);
            var records = List.of(
                new ProducerRecord<>("streams.numbers", new IntegerSerializer().serialize("", -5), new DoubleSerializer().serialize("", 0.1)),
                new ProducerRecord<>("streams.time", new TimeWindowedSerializer<>(new StringSerializer()).serialize("", new Windowed<>("c42", new TimeWindow(start, start + 1))), count),
                new ProducerRecord<>("streams.session", new SessionWindowedSerializer<>(new LongSerializer()).serialize("", new Windowed<>(start, new SessionWindow(start, start + 1500))), count),
                new ProducerRecord<>("streams.store", WindowKeySchema.toStoreKeyBinary(Bytes.wrap("c42".getBytes()), start, 3).get(), count));
            for (var record : records) {
                producer.send(record).get();
            }
            var checkpoint = new Checkpoint("billing", new TopicPartition("orders", 0), 1L << 41, 7, "");
            for (var record : List.of(new Heartbeat("primary", "backup", start), checkpoint)) {
                producer.send(new ProducerRecord<>("mirrormaker", call(record, "recordKey"), call(record, "recordValue"))).get();
            }
        }
    }
}
