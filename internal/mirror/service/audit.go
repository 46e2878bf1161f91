package service

import (
	"gregor/internal/auth/audit"
	"gregor/internal/mirror"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Audited returns what the audit log records of a question, or nil. It records the questions that
// make this broker log in at an address of the sender's choice, or that change something without
// another request.
func (s *Service) Audited(question *kmsg.Tags) *audit.Resource {
	kind, _ := mirror.KindIn(question)
	if kind != mirror.AskProbe && kind != mirror.AskFormer && kind != mirror.AskEndImport {
		return nil
	}
	q, err := mirror.QuestionIn(question)
	if err != nil {
		return nil // Answer refuses such a question.
	}
	resource := &audit.Resource{Type: "mirror", Name: q.Mirror, Values: map[string]string{"question": string(kind)}, Result: audit.Success}
	if q.Definition != nil {
		resource.Name = q.Definition.Name
		resource.Values["source"] = q.Definition.Source
	}
	return resource
}
