import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

/** Reads with Kafka's own consumer. readers_test.go describes the requests and results. */
public class Read {
    record Request(String address, String isolation, String from, long time, String group, int maxBytes, boolean follows, int seconds,
            List<Part> parts) {}

    record Part(String topic, int partition, long offset, long last) {
        TopicPartition name() {
            return new TopicPartition(topic, partition);
        }
    }

    record Record(long offset, long timestamp, String key, String value, List<List<String>> headers) {}

    static class Result {
        public final List<Record> records = new ArrayList<>();
        public String error = "";
    }

    public static void main(String[] args) throws IOException {
        System.setProperty("org.slf4j.simpleLogger.defaultLogLevel", "warn");
        var json = new ObjectMapper();
        var in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line = in.readLine(); line != null; line = in.readLine()) {
            System.out.println(json.writeValueAsString(answer(json.readValue(line, Request.class)).values()));
        }
    }

    static Map<TopicPartition, Result> answer(Request request) {
        Map<TopicPartition, Result> results = new LinkedHashMap<>();
        request.parts.forEach(part -> results.put(part.name(), new Result()));
        Map<String, Object> settings = Map.of(
            "bootstrap.servers", request.address,
            "group.id", request.group,
            "isolation.level", request.isolation,
            "max.partition.fetch.bytes", request.maxBytes,
            "enable.auto.commit", false,
            "auto.offset.reset", "none",
            "fetch.max.wait.ms", 20);
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.assign(results.keySet());
            Map<TopicPartition, Long> unfinished = new HashMap<>();
            for (Part part : request.parts) {
                if (seek(consumer, request, part)) {
                    unfinished.put(part.name(), part.last);
                } else {
                    results.get(part.name()).error = "no offset for that time";
                }
            }
            consumer.assign(unfinished.keySet());
            Instant deadline = Instant.now().plusSeconds(request.seconds);
            while (!unfinished.isEmpty() && Instant.now().isBefore(deadline)) {
                for (var record : consumer.poll(Duration.ofMillis(100))) {
                    var name = new TopicPartition(record.topic(), record.partition());
                    results.get(name).records.add(convert(record));
                    if (record.offset() >= unfinished.getOrDefault(name, 0L)) {
                        unfinished.remove(name);
                    }
                }
            }
        } catch (KafkaException | IllegalStateException e) {
            results.values().forEach(result -> result.error = e.toString());
        }
        return results;
    }

    /** Returns false if a search by time finds nothing. Without a seek, the consumer begins at its group's commit. */
    static boolean seek(KafkaConsumer<String, String> consumer, Request request, Part part) {
        switch (request.from) {
            case "start" -> consumer.seekToBeginning(List.of(part.name()));
            case "offset" -> consumer.seek(part.name(), part.offset);
            case "time" -> {
                var found = consumer.offsetsForTimes(Map.of(part.name(), request.time)).get(part.name());
                if (found == null) {
                    return false;
                }
                consumer.seek(part.name(), found.offset());
            }
            default -> { }
        }
        return true;
    }

    static Record convert(ConsumerRecord<String, String> record) {
        List<List<String>> headers = new ArrayList<>();
        record.headers().forEach(header -> headers.add(List.of(header.key(), new String(header.value(), StandardCharsets.UTF_8))));
        return new Record(record.offset(), record.timestamp(), record.key(), record.value(), headers);
    }
}
