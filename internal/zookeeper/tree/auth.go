package tree

import (
	"crypto/sha1"
	"encoding/base64"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/zookeeper/proto"
)

// Authenticate handles a client's auth request, and returns the updated identities of its
// connection. The scheme digest adds an identity for user:password. The schemes ip and x509 add
// nothing, because a connection gets these identities when it is opened. Any other scheme returns
// AuthFailed, after which the caller closes the connection. For SASL see Login.
func (o *Options) Authenticate(ids []proto.ID, req *proto.AuthRequest) ([]proto.ID, proto.Code) {
	switch req.Scheme {
	case "digest":
		id := Digest(string(req.Auth))
		if id == o.SuperDigest {
			ids = addID(ids, proto.ID{Scheme: "super"})
		}
		return addID(ids, proto.ID{Scheme: "digest", ID: id}), proto.OK
	case "ip":
		return ids, proto.OK
	case "x509": // the certificate was checked when the connection began
		if slices.ContainsFunc(ids, func(id proto.ID) bool { return id.Scheme == "x509" }) {
			return ids, proto.OK
		}
	}
	return ids, proto.AuthFailed
}

// Login adds the identities of a SASL user to ids, the identities of a connection, and returns the
// result.
func (o *Options) Login(ids []proto.ID, user string) []proto.ID {
	ids = addID(ids, proto.ID{Scheme: "sasl", ID: user})
	if slices.Contains(o.SuperUsers, user) {
		ids = addID(ids, proto.ID{Scheme: "super"})
	}
	return ids
}

// Certificate adds the identities of a client certificate to ids, the identities of a connection,
// and returns the result. subject is the certificate's subject in the form of RFC 2253.
func (o *Options) Certificate(ids []proto.ID, subject string) []proto.ID {
	if o.SuperSubject != "" && subject == o.SuperSubject {
		ids = addID(ids, proto.ID{Scheme: "super", ID: subject})
	}
	return addID(ids, proto.ID{Scheme: "x509", ID: subject})
}

// IPID returns the identity that a connection has by virtue of its IP address. addr must not
// include a port or zone.
func IPID(addr string) proto.ID { return proto.ID{Scheme: "ip", ID: addr} }

// Digest hashes user:password into the form that ACLs and the superuser setting use:
// user:base64(SHA-1(user:password)).
func Digest(userPassword string) string {
	user, _, _ := strings.Cut(userPassword, ":")
	sum := sha1.Sum([]byte(userPassword))
	return user + ":" + base64.StdEncoding.EncodeToString(sum[:])
}

func addID(ids []proto.ID, id proto.ID) []proto.ID {
	if slices.Contains(ids, id) {
		return ids
	}
	return append(slices.Clone(ids), id)
}

// users returns the identities for a whoAmI reply. Like ZooKeeper's AuthUtil, it strips the
// password hash from digest identities.
func users(ids []proto.ID) []proto.ID {
	out := make([]proto.ID, 0, len(ids))
	for _, id := range ids {
		if id.Scheme == "digest" {
			id.ID, _, _ = strings.Cut(id.ID, ":")
		}
		out = append(out, id)
	}
	return out
}

// Allowed reports whether an ACL gives any of the permissions in perm to one of the ids. An empty
// ACL and SkipACL allow everything.
func (o *Options) Allowed(acl []proto.ACL, perm int32, ids []proto.ID) bool {
	if o.SkipACL || len(acl) == 0 {
		return true
	}
	for _, a := range acl {
		if a.Perms&perm != 0 && a.ID.Scheme == "world" && a.ID.ID == "anyone" {
			return true // fast path for the common ACL world:anyone
		}
	}
	for _, id := range ids {
		if id.Scheme == "super" {
			return true
		}
	}
	for _, a := range acl {
		if a.Perms&perm == 0 {
			continue
		}
		for _, id := range ids {
			if id.Scheme == a.ID.Scheme && o.matches(id, a.ID.ID) {
				return true
			}
		}
	}
	return false
}

func (o *Options) matches(id proto.ID, expr string) bool {
	switch id.Scheme {
	case "digest", "x509":
		return id.ID == expr
	case "sasl":
		return id.ID == expr || id.ID == "super" || o.AnySASLUser != "" && expr == o.AnySASLUser
	case "ip":
		net, bits, ok := ipNet(expr)
		addr, ok2 := ipv4(id.ID)
		return ok && ok2 && (addr^net)>>(32-bits) == 0
	}
	return false
}

// resolveACL converts a requested ACL to the ACL that is stored, like ZooKeeper's
// PrepRequestProcessor.fixupACL. It removes duplicates, and replaces the scheme auth by the
// client's identities. It returns InvalidACL for an empty list or an invalid entry.
func (o *Options) resolveACL(acl []proto.ACL, ids []proto.ID) ([]proto.ACL, proto.Code) {
	if len(acl) == 1 && acl[0].ID == (proto.ID{Scheme: "world", ID: "anyone"}) {
		return acl, proto.OK // fast path for the common ACL world:anyone
	}
	var out []proto.ACL
	seen := map[proto.ACL]bool{} // the client chooses the length of acl, so avoid a quadratic search
	for _, a := range acl {
		if seen[a] {
			continue
		}
		seen[a] = true
		switch a.ID.Scheme {
		case "world":
			if a.ID.ID != "anyone" {
				return nil, proto.InvalidACL
			}
		case "auth":
			known := false
			for _, id := range ids {
				if id.Scheme == "digest" || id.Scheme == "sasl" && o.SASL || id.Scheme == "x509" && o.X509 {
					known = true
					out = append(out, proto.ACL{Perms: a.Perms, ID: id})
				}
			}
			if !known {
				return nil, proto.InvalidACL
			}
			continue
		case "digest":
			if !validDigest(a.ID.ID) {
				return nil, proto.InvalidACL
			}
		case "ip":
			if _, _, ok := ipNet(a.ID.ID); !ok {
				return nil, proto.InvalidACL
			}
		case "sasl":
			if !o.SASL || !validPrincipal(a.ID.ID) {
				return nil, proto.InvalidACL
			}
		case "x509":
			if !o.X509 || !validSubject(a.ID.ID) {
				return nil, proto.InvalidACL
			}
		default:
			return nil, proto.InvalidACL
		}
		out = append(out, a)
	}
	if len(out) == 0 {
		return nil, proto.InvalidACL
	}
	return out, proto.OK
}

// validDigest reports whether expr has the form user:hash. Like Java's String.split, it ignores
// trailing colons and accepts an empty user.
func validDigest(expr string) bool {
	_, hash, found := strings.Cut(strings.TrimRight(expr, ":"), ":")
	return found && hash != "" && !strings.Contains(hash, ":")
}

// validPrincipal reports whether name has no @, or has the Kerberos form user[/host]@REALM.
func validPrincipal(name string) bool {
	user, realm, found := strings.Cut(name, "@")
	return !found || strings.Count(user, "/") <= 1 && !strings.ContainsAny(realm, "/@")
}

// validSubject reports whether name is a distinguished name, such as CN=app1,O=Example.
func validSubject(name string) bool {
	for name != "" {
		end, quoted := 0, false
		for ; end < len(name) && (quoted || name[end] != ',' && name[end] != '+'); end++ {
			switch name[end] {
			case '\\':
				end++
			case '"':
				quoted = !quoted
			}
		}
		attribute, _, ok := strings.Cut(name[:min(end, len(name))], "=")
		attribute = strings.TrimSpace(attribute)
		if !ok || attribute == "" || strings.ContainsAny(attribute, ` "\\`) {
			return false
		}
		if end >= len(name) {
			return true
		}
		name = name[end+1:]
	}
	return true
}

// ipNet parses a.b.c.d or a.b.c.d/bits. ZooKeeper 3.8 does not support IPv6 here.
func ipNet(expr string) (addr uint32, bits int, ok bool) {
	a, b, found := strings.Cut(expr, "/")
	bits = 32
	if found {
		n, err := strconv.Atoi(b)
		if err != nil || n < 0 || n > 32 {
			return 0, 0, false
		}
		bits = n
	}
	addr, ok = ipv4(a)
	return addr, bits, ok
}

func ipv4(s string) (addr uint32, ok bool) {
	parts := strings.Split(s, ".")
	if len(parts) != 4 {
		return 0, false
	}
	for _, p := range parts {
		n, err := strconv.Atoi(p)
		if err != nil || n < 0 || n > 255 {
			return 0, false
		}
		addr = addr<<8 | uint32(n)
	}
	return addr, true
}
