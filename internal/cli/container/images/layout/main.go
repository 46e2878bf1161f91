// Command layout prints the tables of package images as JSON. The packager runs it, because the
// packager is a module of its own and cannot import the tables.
package main

import (
	"encoding/json"
	"log"
	"os"

	"gregor/internal/cli/container/images"
)

func main() {
	if err := json.NewEncoder(os.Stdout).Encode(images.All); err != nil {
		log.Fatal(err)
	}
}
