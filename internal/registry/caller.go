package registry

// Operation is what a request does with a subject, or with the whole registry.
type Operation int

// The operations are named after the operations in Kafka's ACLs.
const (
	Describe        Operation = iota // see a subject's name in a list
	Read                             // get, look up, check against or refer to a schema
	Write                            // register a schema
	Delete                           // delete a version, a subject or a context
	DescribeConfigs                  // see config and mode
	AlterConfigs                     // change config and mode
)

// Whole is passed in place of a subject to check a permission on the whole registry or on a whole
// context.
const Whole = ""

// Caller is the authenticated client of a request. Its methods expect subjects in canonical form:
// prefixed with ":.context:", except in the default context.
type Caller interface {
	// May reports whether the client may perform op on the subject. It logs nothing, so it suits
	// the filtering of lists.
	May(op Operation, subject string) bool
	// Check is like May, but logs a denial, and returns an error that names the missing ACL.
	Check(op Operation, subject string) error
	// Changed writes a successful or failed change to the audit log.
	Changed(Change)
}

// Change is an entry for the audit log. It never contains the text of a schema.
type Change struct {
	Action  string // the kind of change, such as RegisterSchema
	Subject string // the changed subject or context, or Whole
	Details map[string]string
	Err     error // nil if the change was made
}
