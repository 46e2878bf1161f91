package change

import (
	"fmt"
	"strconv"

	"gregor/internal/auth/audit"
	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Kind extracts the audited resources from the requests and responses of one API.
type Kind struct {
	// Frequent is set if ordinary applications may call this API all the time. Its audit events are
	// then rate-limited.
	Frequent bool

	asked    func(*Record, kmsg.Request)
	answered func(*Record, kmsg.Response)
}

// None is the Kind of requests that are not audited. They either change nothing, or make only
// routine changes to records, group membership, transactions or replica state.
var None = new(Kind)

// kind builds a Kind from two callbacks. The first adds the resources of a request to the audit
// Record, or adds none if the request should not be audited. The second sets the result of each
// resource from the response.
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

// Context provides the information that is needed to resolve the ids in a request.
type Context struct {
	Image *metadata.Image
	// TokenID returns the id of the delegation token with the given HMAC, or "".
	TokenID func(hmac []byte) string
}

// maxBytes limits the size of the resources that a Record keeps from a request. The same limit
// applies separately to the resources that it adds from the response.
const maxBytes = 4 << 20

// Record collects, for the audit log, the resources that one request names, such as topics. It
// shares no memory with the request, which the handler may modify.
//
// A request may name millions of resources, so those beyond maxBytes are skipped. A client could
// try to hide a change by putting many made-up names first. To prevent that, a skipped resource is
// still added if the response shows that it was changed, though without the values from the
// request. These additions may take another maxBytes. All other resources are only counted, by
// result.
type Record struct {
	kind    *Kind
	context Context
	group   string // the group id, if the request concerns one group's offsets or members

	resources []audit.Resource
	waiting   map[key][]int // indexes of the resources that have no result yet
	room      int
	// skipped counts the resources of the request that did not fit into the Record, and whose
	// results have not been read from the response yet.
	skipped int
	omitted map[audit.Result]int
	code    *int16 // the response's top-level error code, or nil
}

// key matches a resource in the request with its result in the response.
type key struct {
	kind, name string
	number     int32 // the partition, or the position in the request
	partition  bool
}

func named(kind, name string) key { return key{kind: kind, name: name} }

func partition(topic string, index int32) key { return key{"topic", topic, index, true} }

func position(kind string, index int) key { return key{kind: kind, number: int32(index)} }

// Begin starts the Record of a request. Call it before authorization removes the denied resources.
// It returns nil if there is nothing to record: the request is validate-only, names no resource, or
// is routine work of an application.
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

// End returns the resources with their results, and the number of omitted resources for each
// result. resp is nil if the request got no response.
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

// resource is an audit.Resource under construction.
type resource struct {
	audit.Resource
	settingBytes int
}

// ask adds a resource from the request, or counts it as skipped if the Record has reached maxBytes.
// describe, if not nil, fills in the resource's values.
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

// answer sets the result of a resource from an entry of the response. The optional describe
// callback adds values from that entry.
//
// If the request names a resource several times, each call sets the result of the next occurrence.
// Occurrences without an entry in the response get the result of the first one.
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
			// The request names this resource several times, and an earlier call has already set
			// the results of the remaining copies.
			break
		}
		setResult(&r.resources[i], code)
	}
}

// report adds a resource that is known only from the response. If the resource was not changed, or
// the Record has reached its size limit, the resource is only counted.
func (r *Record) report(k key, code int16, describe func(*resource)) {
	if result := audit.ResultOf(code); !result.Changed() || r.room <= 0 {
		r.omit(result, 1)
		return
	}
	setResult(r.add(k, describe), code)
}

// answerRest sets the error code for all resources that get no result of their own.
func (r *Record) answerRest(code int16) { r.code = &code }

// refuseRest sets the error code for all resources that get no result of their own. It does nothing
// for code 0. Use it for responses whose top-level success does not mean that each resource
// succeeded.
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

// topicName resolves a topic that a request identifies by name or by id. For an unknown id it
// returns the id as a string.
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

// maxListed is the maximum number of elements that the function list prints.
const maxListed = 100

// list formats up to maxListed elements, and joins them with separator. If there are more, it
// appends the total count.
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

// orEmpty returns *text, or "" if text is nil.
func orEmpty(text *string) string {
	if text == nil {
		return ""
	}
	return *text
}
