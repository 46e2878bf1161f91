import java.io.BufferedReader;
import java.io.ByteArrayInputStream;
import java.io.InputStreamReader;
import java.util.HexFormat;
import java.util.Properties;
import java.util.TreeSet;

/** Reads files in hexadecimal, one a line, with java.util.Properties and prints their keys and values likewise. */
public class Load {
    public static void main(String[] args) throws Exception {
        var in = new BufferedReader(new InputStreamReader(System.in));
        var out = new StringBuilder();
        for (String line; (line = in.readLine()) != null; out.append('\n')) {
            var props = new Properties();
            try {
                props.load(new ByteArrayInputStream(HexFormat.of().parseHex(line)));
            } catch (IllegalArgumentException e) {
                out.append("refused");
                continue;
            }
            for (String key : new TreeSet<>(props.stringPropertyNames())) {
                out.append(hex(key)).append('=').append(hex(props.getProperty(key))).append(' ');
            }
        }
        System.out.print(out);
    }

    static String hex(String s) throws Exception {
        return HexFormat.of().formatHex(s.getBytes("UTF-8"));
    }
}
