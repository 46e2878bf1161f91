package acl

import (
	"fmt"
	"net/netip"
	"strings"
	"sync/atomic"

	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Authorizer authorizes operations with the ACLs of the latest metadata image. It is a
// [metadata.Publisher].
type Authorizer struct {
	superUsers     map[string]bool
	allowUnguarded bool
	index          atomic.Pointer[Index] // nil until the metadata is loaded
}

// New returns an Authorizer. Its arguments are the values of super.users and
// allow.everyone.if.no.acl.found.
func New(superUsers []string, allowUnguarded bool) *Authorizer {
	a := &Authorizer{superUsers: map[string]bool{}, allowUnguarded: allowUnguarded}
	for _, user := range superUsers {
		a.superUsers[user] = true
	}
	return a
}

// Publish implements [metadata.Publisher].
func (a *Authorizer) Publish(delta *metadata.Delta, image *metadata.Image) {
	index := a.index.Load()
	if index == nil {
		// An image without records means that the metadata is not loaded yet, so keep denying.
		if image.Offset() < 0 {
			return
		}
		index = NewIndex()
	}
	a.index.Store(index.With(delta.ACLs()))
}

// Index returns the current ACLs. A caller may cache decisions for as long as Index returns the
// same pointer.
func (a *Authorizer) Index() *Index { return a.index.Load() }

// Reason is the result of an authorization check, with its cause.
type Reason struct {
	Allowed bool
	Decision
	superUser bool
	loading   bool
}

// String returns the cause of the decision, in a form suitable for logging.
func (r Reason) String() string {
	switch {
	case r.superUser:
		return "super user"
	case r.loading:
		return "the ACLs are not loaded yet"
	case r.ACL != nil:
		return fmt.Sprintf("%s %s of %s from %s on %s %q", kmsg.ACLPermissionType(r.ACL.PermissionType),
			OperationName(kmsg.ACLOperation(r.ACL.Operation)), r.ACL.Principal, r.ACL.Host,
			kmsg.ACLResourcePatternType(r.ACL.PatternType), r.ACL.ResourceName)
	}
	return "no ACL fits"
}

// IsSuperUser reports whether a principal is in super.users.
func (a *Authorizer) IsSuperUser(principal string) bool { return a.superUsers[principal] }

// Authorize decides whether the client may perform op on the named resource.
func (a *Authorizer) Authorize(c Client, op kmsg.ACLOperation, kind kmsg.ACLResourceType, name string) Reason {
	if len(a.superUsers) > 0 && a.superUsers[c.Principal] {
		return Reason{Allowed: true, superUser: true}
	}
	index := a.index.Load()
	// Deny until the ACLs are loaded, even with allow.everyone.if.no.acl.found. Otherwise every
	// resource would look unguarded while a node starts.
	if index == nil {
		return Reason{loading: true}
	}
	return a.judge(index.Decide(c, op, kind, name))
}

func (a *Authorizer) judge(d Decision) Reason {
	return Reason{Allowed: d.Allows() || !d.Guarded && a.allowUnguarded, Decision: d}
}

// AuthorizeAny reports whether an operation is allowed on some resource of a type (KIP-679).
func (a *Authorizer) AuthorizeAny(c Client, op kmsg.ACLOperation, kind kmsg.ACLResourceType) bool {
	// As Kafka does, first try a resource with the fixed name "hardcode". That covers super users
	// and allow.everyone.if.no.acl.found.
	if a.Authorize(c, op, kind, "hardcode").Allowed {
		return true
	}
	index := a.index.Load()
	return index != nil && index.AllowsAny(c, op, kind)
}

// AddrOf parses a client address in Kafka's form, such as "/127.0.0.1". It returns the zero Addr if
// host is invalid.
func AddrOf(host string) netip.Addr {
	addr, err := netip.ParseAddr(strings.TrimPrefix(host, "/"))
	if err != nil {
		return netip.Addr{}
	}
	return addr.Unmap().WithZone("")
}
