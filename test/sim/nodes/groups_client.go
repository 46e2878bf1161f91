package nodes

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"reflect"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// operatorTimeout is longer than a broker works on any request, so the operator's requests cannot
// take effect out of order.
const operatorTimeout = 30 * time.Second

// groupClient finds the coordinators of groups, and asks them.
type groupClient struct {
	client       *client
	bootstrap    *bootstrapServers
	random       *rand.Rand
	coordinators map[string]string // addresses by group
	avoided      string            // the address of a broker not to contact

	losesAnswer func() bool // reports whether to hang up on the next request; may be nil
}

func (w *world) newGroupClient(p *port, random *rand.Rand) *groupClient {
	return &groupClient{client: newClientAt(p), bootstrap: &w.bootstrap, random: random, coordinators: map[string]string{}}
}

// anyBroker returns the address of a broker that runs, or "" if none does.
func (c *groupClient) anyBroker() string {
	choice := c.random.Uint32()
	servers := slices.DeleteFunc(c.bootstrap.list(), func(addr string) bool { return addr == c.avoided })
	if len(servers) == 0 {
		return ""
	}
	return servers[choice%uint32(len(servers))]
}

// askBroker sends a request once. It returns the connection's error, or else the first error code
// anywhere in the response.
func askBroker[R kmsg.Response](c *groupClient, addr string, req kmsg.Request) (R, error) {
	resp := req.ResponseKind()
	if addr == "" || addr == c.avoided {
		return resp.(R), errors.New("no broker can be asked")
	}
	if c.losesAnswer != nil && c.losesAnswer() {
		// Hang up early. The request still arrives, and the broker sees the connection close
		// before, during or after handling it.
		defer func(usual time.Duration) { c.client.timeout = usual }(c.client.timeout)
		c.client.timeout = time.Duration(1 + c.random.Int64N(int64(2*maxDelay)))
	}
	err := c.client.exchange(addr, req, resp)
	if err == nil {
		err = kerr.ErrorForCode(firstErrorCode(reflect.ValueOf(resp).Elem()))
	}
	if err != nil {
		err = fmt.Errorf("%s to %s: %w", kmsg.NameForKey(req.Key()), addr, err)
	}
	return resp.(R), err
}

// send is like askBroker, but picks any broker and returns only the error.
func (c *groupClient) send(req kmsg.Request) error {
	_, err := askBroker[kmsg.Response](c, c.anyBroker(), req)
	return err
}

// firstErrorCode returns the first nonzero error code in a response, or in a part of a response.
func firstErrorCode(part reflect.Value) int16 {
	if code := part.FieldByName("ErrorCode"); code.IsValid() && code.Int() != 0 {
		return int16(code.Int())
	}
	for i := range part.NumField() {
		list := part.Field(i)
		if list.Kind() != reflect.Slice || list.Type().Elem().Kind() != reflect.Struct {
			continue
		}
		for j := range list.Len() {
			if code := firstErrorCode(list.Index(j)); code != 0 {
				return code
			}
		}
	}
	return 0
}

// askCoordinator sends a request once to the group's coordinator. If the group argument is the
// constant transactionalID, it uses the transaction coordinator instead.
func askCoordinator[R kmsg.Response](c *groupClient, group string, req kmsg.Request) (R, error) {
	if c.coordinators[group] == "" {
		find := &kmsg.FindCoordinatorRequest{Version: 4, CoordinatorKeys: []string{group}}
		if group == transactionalID {
			find.CoordinatorType = 1
		}
		found, err := askBroker[*kmsg.FindCoordinatorResponse](c, c.anyBroker(), find)
		if err != nil {
			return req.ResponseKind().(R), err
		}
		c.coordinators[group] = net.JoinHostPort(found.Coordinators[0].Host, strconv.Itoa(int(found.Coordinators[0].Port)))
	}
	resp, err := askBroker[R](c, c.coordinators[group], req)
	if isUndecided(err) {
		delete(c.coordinators, group)
	}
	return resp, err
}

// isUndecided reports whether a request may have taken effect despite the error. Any other error
// means that the broker refused the request.
func isUndecided(err error) bool {
	if err == nil {
		return false
	}
	return !isAnswer(err) ||
		isAny(err, kerr.NotCoordinator, kerr.CoordinatorNotAvailable, kerr.CoordinatorLoadInProgress, kerr.RequestTimedOut)
}

// isAnswer reports whether an error comes from a broker, and not from the connection.
func isAnswer(err error) bool {
	_, ok := errors.AsType[*kerr.Error](err)
	return ok
}

func isAny(err error, targets ...error) bool {
	return slices.ContainsFunc(targets, func(target error) bool { return errors.Is(err, target) })
}

// unless returns err, or nil if err is one of the harmless errors. Callers use it to ignore that an
// earlier attempt has succeeded, or that there was nothing to do.
func unless(err error, harmless ...error) error {
	if isAny(err, harmless...) {
		return nil
	}
	return err
}

func milliseconds(d time.Duration) int32 { return int32(d.Milliseconds()) }
