package reference

import (
	"context"
	"crypto/sha256"
	"fmt"
	"path/filepath"
	"strings"
)

// FetchLibraries is like Fetch for any Java libraries that use Kafka. Each artifact is written as
// GROUP:NAME:VERSION.
func FetchLibraries(ctx context.Context, name string, artifacts ...string) (*Kafka, error) {
	home, err := Home()
	if err != nil {
		return nil, err
	}
	pom := []byte("<project><modelVersion>4.0.0</modelVersion>\n" +
		"<groupId>gregor</groupId><artifactId>libraries</artifactId><version>1</version><dependencies>\n")
	for _, artifact := range artifacts {
		parts := strings.Split(artifact, ":")
		if len(parts) != 3 {
			return nil, fmt.Errorf("the artifact %s is not written as GROUP:NAME:VERSION", artifact)
		}
		pom = fmt.Appendf(pom, "<dependency><groupId>%s</groupId><artifactId>%s</artifactId><version>%s</version></dependency>\n",
			parts[0], parts[1], parts[2])
	}
	pom = append(pom, "</dependencies></project>\n"...)
	k := &Kafka{dir: filepath.Join(home, fmt.Sprintf("%s-%.4x", name, sha256.Sum256(pom)))}
	return k, download(ctx, name, k.dir, pom)
}
