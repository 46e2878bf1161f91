package logging

import (
	"bytes"
	"encoding/json"
	"errors"
	"log/slog"
	"reflect"
	"testing"
	"time"
)

type login struct{ User, Password string }

func (l login) String() string { return l.User }

func TestAMessageBecomesOneJSONObject(t *testing.T) {
	var out bytes.Buffer
	logs := NewJSON(&out, slog.LevelInfo)
	log := logs.Part("broker").With("node", 1)
	log.Debug("below the level")
	logs.Set("broker", "TRACE")
	log.Log(t.Context(), levelTrace, "two\nlines \xff", "level", "forged", "error", errors.New("why"),
		"took", time.Second, "who", login{"ann", "hunter2"})
	var got map[string]any
	if err := json.Unmarshal(out.Bytes(), &got); err != nil || bytes.Count(out.Bytes(), []byte("\n")) != 1 {
		t.Fatalf("not one line of JSON (%v): %s", err, &out)
	}
	if text, _ := got["time"].(string); !isTime(text) {
		t.Errorf("the time is %v", got["time"])
	}
	delete(got, "time")
	want := map[string]any{
		"level": "TRACE", "component": "broker", "message": "two\nlines \ufffd",
		"fields": map[string]any{"node": 1.0, "level": "forged", "error": "why", "took": "1s", "who": "ann"},
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got  %v\nwant %v", got, want)
	}
}

func isTime(text string) bool {
	_, err := time.Parse(time.RFC3339, text)
	return err == nil
}
