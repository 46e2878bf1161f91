package rest_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"

	"gregor/internal/registry/registrytest"
	"gregor/internal/registry/rest"
	"gregor/internal/registry/subjects"
	"gregor/test/kit"
)

// history drives a schema registry with random requests, and checks the result of each. Between
// requests, it adds records to the schemas topic as if other registries had written them.
type history struct {
	*registrytest.Store
	t        *testing.T
	random   *rand.Rand
	meanings map[string]string // the schema of each id seen so far, keyed by context and id

	// isDisputed is true if, since the last request, another registry has assigned an existing id
	// to a second schema. The test does not compact the log in that state, because the id could
	// then resolve to the second schema. Package subjects documents this limitation.
	isDisputed  bool
	ends        []int // the end offsets of batches, at which compaction may stop
	foreignEnds []int // the end offsets of other registries' writes since the last request
}

func TestRandomHistoriesSurviveCompactionAndKeepTheirIDs(t *testing.T) {
	for seed := range kit.Seeds(kit.Size(20, 500), 800, 868) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			h := &history{Store: registrytest.NewStore(), t: t, random: rand.New(rand.NewPCG(seed, 0)), meanings: map[string]string{}}
			api := rest.New(rest.Options{Store: h, DefaultLevel: "NONE"})
			for range 150 {
				if h.random.IntN(5) == 0 {
					h.appendForeign()
					continue
				}
				request := strings.SplitN(h.request()+" ", " ", 3)
				if w := send(api, request[0], request[1], request[2]); w.Code >= http.StatusInternalServerError {
					t.Fatalf("%s: %s", request, w.Body)
				}
			}
		})
	}
}

func (h *history) oneOf(choices ...string) string { return choices[h.random.IntN(len(choices))] }
func (h *history) upTo(n int) int                 { return 1 + h.random.IntN(n) }
func (h *history) subject() string                { return h.oneOf("a", "a", "b", ":.c:a") }

func (h *history) request() string {
	subject, text := h.subject(), fixed(h.upTo(5))
	scope := h.oneOf(subject, subjects.ContextOf(subject))
	return h.oneOf(
		fmt.Sprintf(`POST /subjects/%s/versions {"schema":%q}`, subject, text),
		fmt.Sprintf(`POST /subjects/%s/versions {"schema":%q%s}`, subject, text, h.oneOf("", `,"version":-1`, referringTo("b"))),
		fmt.Sprintf(`POST /subjects/%s/versions {"schema":%q,"id":%d,"version":%d}`, subject, text, h.upTo(30), h.upTo(4)),
		fmt.Sprintf(`DELETE /subjects/%s?permanent=%s`, subject, h.oneOf("true", "false", "false")),
		fmt.Sprintf(`DELETE /subjects/%s/versions/%d?permanent=%s`, subject, h.upTo(4), h.oneOf("true", "false")),
		fmt.Sprintf(`PUT /mode/%s?force=%s {"mode":%q}`, scope, h.oneOf("true", "false"), h.oneOf("IMPORT", "READWRITE")),
		h.oneOf(`PUT /config/`+scope+` {"normalize":true}`, `DELETE /config/`+scope,
			`DELETE /mode/`+scope+`?recursive=true`, `DELETE /contexts/c`))
}

func (h *history) appendForeign() {
	err := h.Append(h.foreignRecord())
	h.isDisputed = h.isDisputed || err != nil && strings.Contains(err.Error(), "belongs to another schema")
	for id, guid := range meanings(h.State()) {
		h.isDisputed = h.isDisputed || h.meanings[id] != "" && h.meanings[id] != guid
		h.meanings[id] = guid
	}
	h.foreignEnds = append(h.foreignEnds, len(h.Log()))
}

func (h *history) foreignRecord() subjects.Record {
	subject := h.subject()
	fields := fmt.Sprintf(`"keytype":"SCHEMA","subject":%q,"version":%d,"magic":1`, subject, h.upTo(4))
	value := fmt.Sprintf(`{"id":%d,"schema":%q,"deleted":%s}`, h.upTo(8), fixed(h.upTo(5)), h.oneOf("true", "false"))
	value = h.oneOf(value, value, value, value[:15], "")
	switch h.random.IntN(7) {
	case 0:
		fields = fmt.Sprintf(`"keytype":"CONFIG","subject":%q,"magic":0`, subject)
		value = h.oneOf(`{"normalize":false}`, "{", "")
	case 1:
		fields = fmt.Sprintf(`"keytype":"CLEAR_SUBJECT","subject":%q,"magic":0`, subject)
		value = "{}"
	case 2:
		fields = fmt.Sprintf(`"keytype":"DELETE_SUBJECT","subject":%q,"magic":0`, subject)
		value = h.oneOf(`{"version":99}`, `{"version":2}`, "{", "")
	}
	spelling := h.oneOf("", "", " ", fmt.Sprintf(`,"seq":%d`, len(h.Log())), fmt.Sprintf(`,"seq":-1,"node":%d`, len(h.Log())))
	return subjects.Record{Key: []byte("{" + fields + spelling + "}"), Value: append([]byte(nil), value...)}
}

func (h *history) Write(ctx context.Context, decide func(*subjects.State) (subjects.Decision, error)) (*subjects.State, error) {
	before := h.State()
	snapshot := dump(before)
	var decision subjects.Decision
	after, err := h.Store.Write(ctx, func(s *subjects.State) (_ subjects.Decision, err error) {
		decision, err = decide(s)
		return decision, err
	})
	if len(decision.Records) == 0 {
		return after, err
	}
	h.mustEqual("the earlier snapshot", dump(before), snapshot)
	for id, text := range meanings(after) {
		if old, ok := h.meanings[id]; ok {
			h.mustEqual("id "+id, text, old)
		}
		h.meanings[id] = text
	}
	if decision.OnlyNewID {
		h.mustEqual("the uses of old ids", usesOfIDs(after, before), usesOfIDs(before, before))
	}
	log := h.Log()
	if !h.isDisputed {
		h.ends = append(h.ends, h.foreignEnds...)
	}
	h.foreignEnds = nil
	h.isDisputed = false
	h.ends = append(h.ends, len(log))
	for _, end := range []int{h.ends[h.random.IntN(len(h.ends))], len(log)} {
		horizon := min(end, h.random.IntN(2*end))
		h.mustEqual(fmt.Sprintf("the log compacted below %d without tombstones below %d", end, horizon),
			dump(replayCompacted(log, end, horizon)), dump(after))
	}
	return after, err
}

func (h *history) mustEqual(what, got, want string) {
	if got == want {
		return
	}
	for _, r := range h.Log() {
		h.t.Logf("%d %s %s", r.Offset, r.Key, r.Value)
	}
	h.t.Fatalf("%s: got\n%s\nwant\n%s", what, got, want)
}

// replayCompacted replays the log as if it had been compacted, and returns the resulting state. In
// log[:end], it skips all but the last record of each key. In log[:horizon], it also skips
// tombstones.
func replayCompacted(log []subjects.Record, end, horizon int) *subjects.State {
	last := map[string]int{}
	for i, r := range log[:end] {
		last[string(r.Key)] = i
	}
	m := subjects.NewMachine()
	for i, r := range log {
		if i >= end || last[string(r.Key)] == i && (r.Value != nil || i >= horizon) {
			_ = m.Apply(r) // ignore errors; the caller checks the resulting state
		}
	}
	return m.State()
}

func allVersions(s *subjects.State) []*subjects.Version {
	return slices.Collect(s.VersionsInScope(subjects.GlobalContext, subjects.All))
}

func meanings(s *subjects.State) map[string]string {
	texts := map[string]string{}
	for _, v := range allVersions(s) {
		texts[fmt.Sprint(subjects.ContextOf(v.Subject), v.ID)] = v.GUID.String()
	}
	return texts
}

func usesOfIDs(s, of *subjects.State) (text string) {
	for _, v := range allVersions(of) {
		text += fmt.Sprintln(slices.Collect(s.Uses(subjects.ContextOf(v.Subject), v.ID)), slices.Collect(s.ContextsOfGUID(v.GUID)))
	}
	return text
}

func dump(s *subjects.State) string {
	counts := s.Counts()
	b := fmt.Appendln(nil, counts.Subjects, counts.Versions, counts.Schemas, s.Contexts())
	for _, v := range allVersions(s) {
		b = fmt.Appendln(b, v.Subject, v.Number, v.ID, v.GUID, v.Deleted, v.TimestampMs, len(slices.Collect(s.Referrers(v, subjects.All))))
	}
	for _, scope := range []string{"", "a", "b", ":.c:", ":.c:a"} {
		config, hasConfig := s.OwnConfig(scope)
		mode, _ := s.OwnMode(scope)
		b = fmt.Appendln(b, scope, hasConfig, hasConfig && *config.Normalize, mode)
	}
	for _, context := range []string{"", ":.c:"} {
		for id := range s.HighestID(context) + 1 {
			if guid, ok := s.Retired(context, id); ok && s.FirstUse(context, id) == nil {
				b = fmt.Appendln(b, "retired", context, id, guid)
			}
		}
	}
	return string(b)
}
