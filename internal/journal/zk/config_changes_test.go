package zk

import (
	"encoding/json"
	"testing"

	"gregor/internal/metadata"
)

// FuzzConfigChange: whatever an announcement has, its records fit the image, and a second time there are none.
func FuzzConfigChange(f *testing.F) {
	f.Add(`{"entity_path":"users/a%20b","set":{"SCRAM-SHA-256":"salt=YQ==,stored_key=Yg==,server_key=Yw==,iterations=4096"},"delete":["SCRAM-SHA-512"]}`)
	f.Add(`{"entity_path":"brokers/<default>","set":{"a":"b"},"delete":["c"]}`)
	f.Add(`{"entity_path":"users/a","set":{"SCRAM-SHA-256":"iterations=1,salt=YQ==,stored_key=Yg==,server_key=Yw=="}}`)
	store := ConfigStore{CheckBroker: func(map[string]string, bool) error { return nil }}
	f.Fuzz(func(t *testing.T, text string) {
		var change configChange
		if json.Unmarshal([]byte(text), &change) != nil || checkPath("/"+change.Entity) != nil {
			return
		}
		empty := metadata.NewImage("")
		records, err := change.records(empty, store)
		if err != nil {
			return
		}
		delta := metadata.NewDelta(empty)
		for _, r := range records {
			if err := delta.Apply(r); err != nil {
				t.Fatal(err)
			}
		}
		if again, err := change.records(delta.Image(0, 0), store); len(again) > 0 || err != nil {
			t.Errorf("the second time there are %d records (%v)", len(again), err)
		}
	})
}
