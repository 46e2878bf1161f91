package reference

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
)

// PluginVersion is the release of Aiven's plugin for tiered storage.
const PluginVersion = "1.0.0"

// pluginPOM is the Maven project for the plugin and its file system backend. It leaves out slf4j,
// which the broker provides.
const pluginPOM = `<project>
  <modelVersion>4.0.0</modelVersion>
  <groupId>gregor</groupId>
  <artifactId>plugin</artifactId>
  <version>%[1]s</version>
  <dependencies>
    <dependency><groupId>io.aiven</groupId><artifactId>tiered-storage-for-apache-kafka-core</artifactId><version>%[1]s</version></dependency>
    <dependency><groupId>io.aiven</groupId><artifactId>tiered-storage-for-apache-kafka-storage-filesystem</artifactId><version>%[1]s</version></dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-api</artifactId><version>1.7.36</version><scope>provided</scope></dependency>
  </dependencies>
</project>
`

// Plugin returns the value of remote.log.storage.manager.class.path with which this release runs
// Aiven's plugin. It downloads the plugin by Maven if it is not there yet.
func (k *Kafka) Plugin(ctx context.Context) (classPath string, err error) {
	dir := filepath.Join(filepath.Dir(k.dir), "aiven-"+PluginVersion)
	err = download(ctx, "Aiven's plugin "+PluginVersion, dir, fmt.Appendf(nil, pluginPOM, PluginVersion), "-DincludeScope=runtime")
	if err != nil {
		return "", err
	}
	classes, err := k.Compile(ctx, filepath.Join(Root(), "test", "kit", "reference", "java", "ByteBufferInputStream.java"))
	if err != nil {
		return "", err
	}
	return classes + string(os.PathListSeparator) + filepath.Join(dir, "libs", "*"), nil
}
