import java.io.*;
import java.math.BigInteger;
import java.nio.ByteBuffer;
import java.util.*;
import org.apache.avro.Schema;
import org.apache.avro.generic.*;
import org.apache.avro.io.*;

/**
 * AvroJSON.java SCHEMA prints records as Avro's own JSON, each after its binary form in base64 and a tab. They have each
 * decimal of one or two bytes that is ASCII, and some others.
 */
public class AvroJSON {
    public static void main(String[] args) throws Exception {
        var schema = new Schema.Parser().parse(args[0]);
        var writer = new GenericDatumWriter<>(schema);
        var out = new PrintStream(new BufferedOutputStream(System.out), false, "UTF-8");
        for (int unscaled = -300; unscaled < 0x8100; unscaled++) {
            var bytes = BigInteger.valueOf(unscaled).toByteArray();
            var record = new GenericData.Record(schema);
            record.put("amount", ByteBuffer.wrap(bytes));
            record.put("data", unscaled % 3 == 0 ? null : ByteBuffer.wrap(unscaled % 3 == 1 ? bytes : "card".getBytes()));
            var hash = schema.getField("hash").schema().getTypes().get(1);
            record.put("hash", unscaled % 5 == 0 ? new GenericData.Fixed(hash, ByteBuffer.allocate(4).putInt(unscaled).array()) : null);
            var binary = new ByteArrayOutputStream();
            binary.write(new byte[] {0, 0, 0, 0, 1});
            writer.write(record, EncoderFactory.get().directBinaryEncoder(binary, null));
            var json = new ByteArrayOutputStream();
            var encoder = EncoderFactory.get().jsonEncoder(schema, json);
            writer.write(record, encoder);
            encoder.flush();
            out.println(Base64.getEncoder().encodeToString(binary.toByteArray()) + "\t" + json.toString("UTF-8"));
        }
        out.flush();
    }
}
