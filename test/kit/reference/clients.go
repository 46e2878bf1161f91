package reference

import (
	"context"
	"fmt"
	"path/filepath"
)

// clientsPOM is the Maven project for the clients of one release. It names a current snappy,
// because old ones have no native code for current machines.
const clientsPOM = `<project>
  <modelVersion>4.0.0</modelVersion>
  <groupId>gregor</groupId>
  <artifactId>clients</artifactId>
  <version>%[1]s</version>
  <dependencies>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka-clients</artifactId><version>%[1]s</version></dependency>
    <dependency><groupId>org.xerial.snappy</groupId><artifactId>snappy-java</artifactId><version>1.1.10.5</version></dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-simple</artifactId><version>1.7.36</version></dependency>
  </dependencies>
</project>
`

// FetchClients is like Fetch, but the release has only the clients, and no broker or tools.
func FetchClients(ctx context.Context, version string) (*Kafka, error) {
	home, err := Home()
	if err != nil {
		return nil, err
	}
	k := &Kafka{dir: filepath.Join(home, "clients-"+version)}
	return k, download(ctx, "the clients of Apache Kafka "+version, k.dir, fmt.Appendf(nil, clientsPOM, version))
}
