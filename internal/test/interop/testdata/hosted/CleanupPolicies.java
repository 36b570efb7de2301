import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import org.apache.kafka.common.errors.PolicyViolationException;
import org.apache.kafka.server.policy.AlterConfigPolicy;

/** The rules of two hosted services for cleanup.policy. The start of a topic's name chooses one. */
public class CleanupPolicies implements AlterConfigPolicy {
  private static final Set<String> SERVERLESS_KEYS =
      Set.of("cleanup.policy", "compression.type", "max.message.bytes", "message.timestamp.type", "retention.bytes", "retention.ms");

  private final Map<String, String> policies = new HashMap<>();
  private String logDir;

  public void configure(Map<String, ?> properties) {
    logDir = properties.get("log.dirs").toString();
  }

  public void validate(RequestMetadata request) {
    String topic = request.resource().name();
    if (topic.startsWith("fixed-policy-few-keys") && !SERVERLESS_KEYS.containsAll(request.configs().keySet())) {
      throw new PolicyViolationException("only these keys can be set: " + SERVERLESS_KEYS);
    }
    String next = request.configs().getOrDefault("cleanup.policy", "");
    if ("".equals(next)) {
      return;
    }
    next = next == null ? "delete" : next;
    // The controller also asks when it creates a topic.
    if (Files.isDirectory(Path.of(logDir, topic + "-0"))) {
      check(topic, policies.getOrDefault(topic, "delete"), next);
    }
    policies.put(topic, next);
  }

  private static void check(String topic, String current, String next) {
    if (topic.startsWith("fixed-policy")) {
      throw new PolicyViolationException("cleanup.policy is fixed at the creation of a topic");
    }
    if (topic.startsWith("no-step-to-both") && current.equals("delete") && next.contains(",")) {
      throw new PolicyViolationException("cleanup.policy can't be altered from delete to compact,delete");
    }
  }

  public void close() {}
}
