import java.io.RandomAccessFile;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;

/** Reads a file in one of the ways of Java's standard library: Read.java WAY FILE. */
public class Read {
    public static void main(String[] args) throws Exception {
        var out = Channels.newChannel(System.out);
        try (var file = new RandomAccessFile(args[1], "r")) {
            var channel = file.getChannel();
            switch (args[0]) {
                case "bytes" -> System.out.write(Files.readAllBytes(Path.of(args[1])));
                case "map" -> out.write(channel.map(FileChannel.MapMode.READ_ONLY, 0, channel.size()));
                case "transfer" -> {
                    for (long at = 0; at < channel.size(); ) {
                        at += channel.transferTo(at, channel.size() - at, out);
                    }
                }
                case "end" -> {
                    file.seek(file.length() - 1000);
                    System.out.println(file.readLine());
                }
                default -> throw new IllegalArgumentException(args[0]);
            }
        }
        System.out.flush();
    }
}
