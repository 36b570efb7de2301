import java.io.FileOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import org.apache.kafka.clients.consumer.CommitFailedException;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.consumer.SubscriptionPattern;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.RebalanceInProgressException;
import org.apache.kafka.common.errors.RetriableException;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/**
 * Member EVENTS NAME TOPICS KEY=VALUE... is a member of a group that commits what it reads. It appends a line to the file
 * EVENTS for all that it does. TOPICS is a name, or a regular expression that begins with ^.
 */
public class Member implements ConsumerRebalanceListener {
    private final FileOutputStream events;
    private final String name;
    private final Map<TopicPartition, OffsetAndMetadata> uncommitted = new HashMap<>();

    private Member(String path, String name) throws IOException {
        this.events = new FileOutputStream(path, true);
        this.name = name;
    }

    public static void main(String[] args) throws IOException {
        var properties = new Properties();
        for (var setting : List.of(args).subList(3, args.length)) {
            var parts = setting.split("=", 2);
            properties.put(parts[0], parts[1]);
        }
        var member = new Member(args[0], args[1]);
        try (var consumer = new KafkaConsumer<>(properties, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            if (args[2].startsWith("^")) {
                consumer.subscribe(new SubscriptionPattern(args[2]), member);
            } else {
                consumer.subscribe(List.of(args[2]), member);
            }
            while (true) {
                member.read(consumer);
                member.commit(consumer);
            }
        } catch (RuntimeException e) {
            e.printStackTrace();
            System.exit(1);
        }
    }

    private void read(KafkaConsumer<byte[], byte[]> consumer) {
        for (var record : consumer.poll(Duration.ofMillis(100))) {
            var partition = new TopicPartition(record.topic(), record.partition());
            note("read", partition, record.offset());
            uncommitted.put(partition, new OffsetAndMetadata(record.offset() + 1, record.leaderEpoch(), ""));
        }
    }

    private void commit(KafkaConsumer<byte[], byte[]> consumer) {
        if (uncommitted.isEmpty()) {
            return;
        }
        var offsets = Map.copyOf(uncommitted);
        try {
            consumer.commitSync(offsets);
        } catch (RetriableException | CommitFailedException | RebalanceInProgressException e) {
            System.err.println(e);
            return;
        }
        offsets.forEach((partition, next) -> note("committed", partition, next.offset()));
        uncommitted.clear();
    }

    @Override
    public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
        changed("assigned", partitions);
    }

    @Override
    public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
        changed("revoked", partitions);
    }

    @Override
    public void onPartitionsLost(Collection<TopicPartition> partitions) {
        changed("lost", partitions);
    }

    private void changed(String what, Collection<TopicPartition> partitions) {
        for (var partition : partitions) {
            uncommitted.remove(partition);
            note(what, partition, 0);
        }
    }

    private void note(String what, TopicPartition partition, long offset) {
        try {
            events.write((name + " " + what + " " + partition + " " + offset + "\n").getBytes());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
