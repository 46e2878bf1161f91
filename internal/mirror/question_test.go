package mirror

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// FuzzQuestion checks that the kind by which a question is authorized is the kind that is answered.
func FuzzQuestion(f *testing.F) {
	f.Add([]byte(`status {"Mirror":"dr"}`))
	f.Add([]byte(`status {"Kind":"probe","-":"probe"}`))
	f.Add([]byte(`probe {"Definition":{"name":"dr","client":{"a":"b"}}}`))
	f.Add([]byte(`statusstatusstatusstatusstatusstatus`))
	f.Add([]byte{})
	f.Fuzz(func(t *testing.T, text []byte) {
		var tags kmsg.Tags
		tags.Set(questionTag, text)
		kind, isAsked := KindIn(&tags)
		q, err := QuestionIn(&tags)
		if !isAsked || err == nil && q.Kind != kind {
			t.Errorf("%q is authorized as %q (asked: %v), and answered as %q", text, kind, isAsked, q.Kind)
		}
	})
}
