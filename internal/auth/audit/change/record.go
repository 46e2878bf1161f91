package change

import (
	"fmt"
	"strconv"

	"gregor/internal/auth/audit"
	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Kind describes the requests of one API.
type Kind struct {
	// Frequent says that ordinary applications may send such requests all the time.
	Frequent bool

	asked    func(*Record, kmsg.Request)
	answered func(*Record, kmsg.Response)
}

// None is the Kind of requests that change nothing, or only what applications and nodes change in their ordinary work: records,
// members of groups, transactions, and the state of replicas.
var None = new(Kind)

// kind makes a Kind of two functions. asked adds the resources of a request, or none if it is not to be recorded. answered gives them
// their results.
func kind[Q kmsg.Request, R kmsg.Response](asked func(*Record, Q), answered func(*Record, R)) *Kind {
	return &Kind{
		asked:    func(r *Record, req kmsg.Request) { asked(r, req.(Q)) },
		answered: func(r *Record, resp kmsg.Response) { answered(r, resp.(R)) },
	}
}

func frequent(k *Kind) *Kind {
	k.Frequent = true
	return k
}

// Context is what a request does not say itself.
type Context struct {
	Image *metadata.Image
	// TokenID returns the id of the delegation token that has an HMAC, or "".
	TokenID func(hmac []byte) string
}

// maxBytes bounds the resources that a Record takes from a request, and again those that it takes only from the response.
const maxBytes = 4 << 20

// Record has the resources of one request. It shares no memory with the request, which its handler may change.
//
// A request may name millions of resources, so those beyond maxBytes are not kept. That is no way to hide a change behind made-up
// names: the response names each resource again, and those that were changed get a room of their own, without the values of the
// request. What is left then is counted by its result.
type Record struct {
	kind    *Kind
	context Context
	group   string // of a request about the offsets or members of one group

	resources []audit.Resource
	waiting   map[key][]int // the resources that have no result yet, in their order
	room      int
	skipped   int // resources of the request that were not kept, and that the response has not named yet
	omitted   map[audit.Result]int
	code      *int16 // of the response as a whole; nil: it has none
}

// key finds the result of a resource in the response.
type key struct {
	kind, name string
	number     int32 // the partition, or the position in the request
	partition  bool
}

func named(kind, name string) key { return key{kind: kind, name: name} }

func partition(topic string, index int32) key { return key{"topic", topic, index, true} }

func position(kind string, index int) key { return key{kind: kind, number: int32(index)} }

// Begin reads a request before it is authorized. It returns nil if there is nothing to record: the request only validates, names no
// resource, or is part of the ordinary work of an application.
func (k *Kind) Begin(c Context, req kmsg.Request) *Record {
	if k == None {
		return nil
	}
	r := &Record{kind: k, context: c, waiting: map[key][]int{}, room: maxBytes}
	k.asked(r, req)
	if len(r.resources) == 0 {
		return nil
	}
	return r
}

// End returns the resources with their results, and counts those that it leaves out. resp is nil if the request has no response.
func (r *Record) End(resp kmsg.Response) ([]audit.Resource, map[audit.Result]int) {
	r.room = maxBytes
	if resp != nil {
		r.kind.answered(r, resp)
	}
	rest := audit.Resource{Result: audit.Unknown}
	if r.code != nil {
		setResult(&rest, *r.code)
	}
	for i := range r.resources {
		if res := &r.resources[i]; res.Result == "" {
			res.Result, res.Error = rest.Result, rest.Error
		}
	}
	r.omit(rest.Result, r.skipped)
	return r.resources, r.omitted
}

// resource is a resource that is being described.
type resource struct {
	audit.Resource
	settingBytes int
}

// ask adds a resource of the request. describe adds its values; it is not called if there is no room, and may be nil.
func (r *Record) ask(k key, describe func(*resource)) {
	if r.room <= 0 {
		r.skipped++
		return
	}
	r.waiting[k] = append(r.waiting[k], len(r.resources))
	r.add(k, describe)
}

func (r *Record) add(k key, describe func(*resource)) *audit.Resource {
	res := resource{Resource: audit.Resource{Type: k.kind, Name: audit.Clip(k.name)}}
	if k.partition {
		res.Partition = new(k.number)
	}
	if r.group != "" {
		res.value("group", r.group)
	}
	if describe != nil {
		describe(&res)
	}
	r.room -= res.Size()
	r.resources = append(r.resources, res.Resource)
	return &r.resources[len(r.resources)-1]
}

// answer gives a resource its result. If the request names it several times, the results count in their order, and the last one for all
// that are left. describe adds values of the response, and may be nil.
func (r *Record) answer(k key, code int16, describe func(*resource)) {
	waiting := r.waiting[k]
	if len(waiting) == 0 {
		r.skipped = max(r.skipped-1, 0)
		r.report(k, code, describe)
		return
	}
	r.waiting[k] = waiting[1:]
	res := resource{Resource: r.resources[waiting[0]]}
	if describe != nil {
		describe(&res)
	}
	setResult(&res.Resource, code)
	r.resources[waiting[0]] = res.Resource
	for _, i := range waiting[1:] {
		if r.resources[i].Result != "" {
			break // an earlier answer has passed here
		}
		setResult(&r.resources[i], code)
	}
}

// report adds a resource that only the response names, if it was changed and there is room. Otherwise it is counted.
func (r *Record) report(k key, code int16, describe func(*resource)) {
	if result := audit.ResultOf(code); !result.Changed() || r.room <= 0 {
		r.omit(result, 1)
		return
	}
	setResult(r.add(k, describe), code)
}

// answerRest gives the result of the whole response to the resources that have none of their own.
func (r *Record) answerRest(code int16) { r.code = &code }

// refuseRest is answerRest for a response in which only an error counts for all resources.
func (r *Record) refuseRest(code int16) {
	if code != 0 {
		r.answerRest(code)
	}
}

func (r *Record) omit(result audit.Result, n int) {
	if n == 0 {
		return
	}
	if r.omitted == nil {
		r.omitted = map[audit.Result]int{}
	}
	r.omitted[result] += n
}

// topicName returns the name of a topic that a request names by its name, or by its id. An unknown id stands for itself.
func (r *Record) topicName(name string, id [16]byte) string {
	if name != "" || id == [16]byte{} {
		return name
	}
	if t := r.context.Image.TopicByID(metadata.UUID(id)); t != nil {
		return t.Name
	}
	if t := r.context.Image.Trashed(id); t != nil {
		return t.Name
	}
	return metadata.UUID(id).String()
}

func setResult(res *audit.Resource, code int16) {
	res.Result, res.Error = audit.ResultOf(code), ""
	if err := kerr.TypedErrorForCode(code); err != nil {
		res.Error = err.Message
	}
}

func (res *resource) value(name, text string) {
	if res.Values == nil {
		res.Values = map[string]string{}
	}
	res.Values[name] = audit.Clip(text)
}

func (res *resource) number(name string, n int64) { res.value(name, strconv.FormatInt(n, 10)) }

// optional adds a value unless it is null.
func (res *resource) optional(name string, text *string) {
	if text != nil {
		res.value(name, *text)
	}
}

// maxListed bounds the elements of a list in a value.
const maxListed = 100

// list returns the texts of the first elements, with a separator between them, and the number of all if there are more.
func list[T any](elements []T, separator string, text func(T) string) string {
	var joined []byte
	for i, e := range elements[:min(len(elements), maxListed)] {
		if i > 0 {
			joined = append(joined, separator...)
		}
		joined = append(joined, audit.Clip(text(e))...)
	}
	if len(elements) > maxListed {
		joined = fmt.Appendf(joined, "%s...(%d in all)", separator, len(elements))
	}
	return string(joined)
}

func id(n int32) string { return strconv.Itoa(int(n)) }

// orEmpty returns "" for null.
func orEmpty(text *string) string {
	if text == nil {
		return ""
	}
	return *text
}
