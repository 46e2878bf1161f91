package main

import (
	"io/fs"
	"os"
	"regexp"
	"strings"
	"testing"
)

func TestSamplesListenOnLoopbackExceptInTheImage(t *testing.T) {
	root := os.DirFS("../..")
	anyAddress, loopback := regexp.MustCompile(`(?m)^listeners=.*://:`), regexp.MustCompile(`(?m)^listeners=.*localhost`)
	for _, pattern := range []string{"config/*server*.properties", "config/kraft/*", "config/zookeeper.properties"} {
		names, err := fs.Glob(root, pattern)
		if err != nil || len(names) == 0 {
			t.Fatalf("%s matches no sample: %v", pattern, err)
		}
		for _, name := range names {
			data, err := fs.ReadFile(root, name)
			if err != nil {
				t.Fatal(err)
			}
			isLocal := func(text string) bool {
				return strings.Contains(text, "\nclientPortAddress=127.0.0.1") || loopback.MatchString(text)
			}
			if !isLocal(string(data)) || anyAddress.Match(data) {
				t.Errorf("%s listens on all interfaces", name)
			}
			isOfTutorial := regexp.MustCompile(`^config/server\d`).MatchString(name)
			if !isOfTutorial && isLocal(string(openedSamples(tree{{data: data}})[0].data)) {
				t.Errorf("in the image, %s listens on loopback", name)
			}
		}
	}
}
