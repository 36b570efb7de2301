import java.nio.file.*;
import org.apache.avro.Schema;
import org.apache.avro.SchemaCompatibility;

/** Verdicts.java FILE prints for each two lines whether the schema in the first can read what that in the second has written. */
public class Verdicts {
    public static void main(String[] args) throws Exception {
        var lines = Files.readAllLines(Path.of(args[0]));
        for (int i = 0; i < lines.size(); i += 2) {
            var reader = new Schema.Parser().parse(lines.get(i));
            var writer = new Schema.Parser().parse(lines.get(i + 1));
            System.out.println(SchemaCompatibility.checkReaderWriterCompatibility(reader, writer).getType());
        }
    }
}
