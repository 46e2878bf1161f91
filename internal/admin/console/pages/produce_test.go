package pages

import "testing"

func TestHeadersAreReadAsPeopleTypeThem(t *testing.T) {
	for line, want := range map[string]string{
		"trace=1": "trace|1", "trace: 1": "trace|1", "trace:1": "trace|1", "trace": "trace", "trace=": "trace|", "trace:": "trace|",
		"token: YQ==": "token|YQ==", "note=a: b": "note|a: b", "app:id=7": "app:id|7", "app:id: 7": "app:id|7", "at:14:00": "at|14:00",
	} {
		header := typedHeader(line)
		got := header.Key
		if header.Value != nil {
			got += "|" + string(header.Value)
		}
		if got != want {
			t.Errorf("%q is read as %q, want %q", line, got, want)
		}
	}
}
