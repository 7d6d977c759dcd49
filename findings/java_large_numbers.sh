#!/usr/bin/env bash
# Jackson refuses a number that is too large for a Java long when it reads JSON. When it reads msgpack, by the usual
# msgpack-jackson, the same number becomes a negative long without an error: 2^64-1 is -1.
# Needs a JDK and Debian's apt-get; what it fetches is unpacked into a temporary folder.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
mkdir -p lists/partial archives/partial
touch status
mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Created-By: Packages' 'Origin: Debian' | grep -v security | sed -n 1p)
echo "deb $mirror bookworm main" >sources.list
apt=(apt-get -qq -o "Dir::Etc::sourcelist=$folder/sources.list" -o Dir::Etc::sourceparts=/dev/null
     -o "Dir::State::lists=$folder/lists" -o "Dir::State::status=$folder/status" -o "Dir::Cache=$folder"
     -o APT::Sandbox::User=root -o Debug::NoLocking=true)
"${apt[@]}" update
"${apt[@]}" install --download-only --no-install-recommends 'libmsgpack-java=0.9.3-*' 'libjackson2-databind-java=2.14.0-*' ||
    { echo "these packages of Debian 12 cannot be had"; exit 2; }
for package in archives/*.deb; do dpkg-deb -x "$package" root; done

cat >"$folder/Read.java" <<'JAVA'
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.math.BigInteger;
import java.util.List;
import org.msgpack.jackson.dataformat.MessagePackFactory;

public class Read {
    public static void main(String[] none) throws Exception {
        BigInteger large = BigInteger.TWO.pow(64).subtract(BigInteger.ONE);
        for (var mapper : List.of(new ObjectMapper(), new ObjectMapper(new MessagePackFactory()))) {
            String format = mapper.getFactory().getFormatName();
            try {
                System.out.println(format + " " + mapper.readValue(mapper.writeValueAsBytes(large), Long.class));
            } catch (JsonProcessingException error) {
                System.out.println(format + " " + error.getClass().getSimpleName());
            }
        }
    }
}
JAVA
seen=$(java -cp 'root/usr/share/java/*' "$folder/Read.java")
expected='JSON InputCoercionException
msgpack -1'

echo "msgpack-java 0.9.3, Jackson 2.14.0, $(java --version 2>&1 | sed -n 1p)"
echo "2^64-1 is written, and read as a long:"
echo "$seen"
[ "$seen" = "$expected" ] || { echo "CHANGED. It was:"; echo "$expected"; exit 1; }
