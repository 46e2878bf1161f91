package zkshell

import (
	"context"
	"strings"

	"gregor/internal/zookeeper/proto"
)

// permissionLetters are the letters of an ACL's permissions in the order in which they are printed.
const permissionLetters = "cdrwa"

func permission(letter rune) int32 {
	switch letter {
	case 'c':
		return proto.PermCreate
	case 'd':
		return proto.PermDelete
	case 'r':
		return proto.PermRead
	case 'w':
		return proto.PermWrite
	case 'a':
		return proto.PermAdmin
	}
	return 0
}

// parseACL reads scheme:id:perms,... An invalid entry is reported and skipped, as in ZooKeeper's
// shell.
func (s *shell) parseACL(text string) []proto.ACL {
	var acls []proto.ACL
	for _, entry := range strings.Split(text, ",") {
		first, last := strings.IndexByte(entry, ':'), strings.LastIndexByte(entry, ':')
		if first < 0 || first == last {
			s.fail(errorf("%s does not have the form scheme:id:perm", entry))
			continue
		}
		acl := proto.ACL{ID: proto.ID{Scheme: entry[:first], ID: entry[first+1 : last]}}
		for _, letter := range entry[last+1:] {
			perm := permission(letter)
			if perm == 0 {
				s.fail(errorf("Unknown perm type: %c", letter))
			}
			acl.Perms |= perm
		}
		acls = append(acls, acl)
	}
	return acls
}

// escaped escapes an ACL id as ZooKeeper's shell does.
var escaped = strings.NewReplacer("%", "%25", ",", "%2C", "}", "%7D", "\n", "%0A", "\r", "%0D", "\x00", "%00")

func runGetACL(s *shell, ctx context.Context, a arguments) error {
	path, err := s.path(a)
	if err != nil {
		return err
	}
	reply, err := s.ask(ctx, a.args[0], &proto.GetACLRequest{Path: path})
	if err != nil {
		return err
	}
	r := reply.(*proto.GetACLReply)
	for _, acl := range r.ACL {
		var perms strings.Builder
		for _, letter := range permissionLetters {
			if acl.Perms&permission(letter) != 0 {
				perms.WriteRune(letter)
			}
		}
		s.print("'%s,'%s\n: %s\n", acl.ID.Scheme, escaped.Replace(acl.ID.ID), perms.String())
	}
	if a.has('s') {
		s.printStat(r.Stat)
	}
	return nil
}

func runSetACL(s *shell, ctx context.Context, a arguments) error {
	acl := s.parseACL(a.args[1])
	version, err := a.version()
	if err != nil {
		return err
	}
	path, err := s.path(a)
	if err != nil {
		return err
	}
	if len(acl) == 0 {
		return errorf("Acl is not valid : null") // ZooKeeper's shell prints null instead of the path here.
	}
	if a.has('R') {
		return s.visit(ctx, a.args[0], false, func(p string) error {
			if _, err := s.zk.Call(ctx, &proto.SetACLRequest{Path: s.zk.WithChroot(p), ACL: acl, Version: version}); err != nil {
				s.print("%v for %s", err, p)
			}
			return nil
		})
	}
	reply, err := s.ask(ctx, a.args[0], &proto.SetACLRequest{Path: path, ACL: acl, Version: version})
	if err == nil && a.has('s') {
		s.printStat(reply.(*proto.StatReply).Stat)
	}
	return err
}
