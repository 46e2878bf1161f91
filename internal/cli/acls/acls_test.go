package acls

import (
	"strings"
	"testing"

	"gregor"
	"gregor/internal/cli/tooltest"
)

// The output must match kafka-acls of Apache Kafka 4.4.0, except that the ACLs are sorted.
func TestACLOutputMatchesKafka(t *testing.T) {
	broker, err := gregor.Start(t.Context(), gregor.Config{Dir: t.TempDir(), Properties: map[string]string{
		"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users": "User:ANONYMOUS",
	}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = broker.Close() })
	const (
		orders = "ResourcePattern(resourceType=TOPIC, name=orders, patternType=LITERAL)"
		o      = "ResourcePattern(resourceType=TOPIC, name=o, patternType=PREFIXED)"
		tx     = "ResourcePattern(resourceType=TRANSACTIONAL_ID, name=tx, patternType=LITERAL)"
		billed = "ResourcePattern(resourceType=GROUP, name=billing, patternType=LITERAL)"
	)
	acl := func(principal, host, op, permission string) string {
		return "\t(principal=" + principal + ", host=" + host + ", operation=" + op + ", permissionType=" + permission + ")\n"
	}
	ann := func(op string) string { return acl("User:ann", "*", op, "ALLOW") }
	for _, c := range []struct{ args, stdin, want string }{
		{"--list", "", ""},
		{"--add --allow-principal User:ann --topic orders", "", "Adding ACLs for resource `" + orders + "`: \n " + ann("ALL") + "\n"},
		{"--add --allow-principal User:ann --topic orders",
			"", "Acl (pattern=" + orders + ", entry=(principal=User:ann, host=*, operation=ALL, permissionType=ALLOW)) already exists.\n"},
		{"--add --allow-principal User:ann --producer --topic orders --transactional-id tx", "",
			"Adding ACLs for resource `" + orders + "`: \n " + ann("WRITE") + ann("DESCRIBE") + ann("CREATE") + "\n" +
				"Adding ACLs for resource `" + tx + "`: \n " + ann("WRITE") + ann("DESCRIBE") + "\n"},
		{"--add --allow-principal User:bob --consumer --topic orders --group billing", "",
			"Adding ACLs for resource `" + orders + "`: \n " + acl("User:bob", "*", "READ", "ALLOW") +
				acl("User:bob", "*", "DESCRIBE", "ALLOW") + "\n" +
				"Adding ACLs for resource `" + billed + "`: \n " + acl("User:bob", "*", "READ", "ALLOW") + "\n"},
		{"--add --deny-principal User:eve --deny-host 10.0.0.1 --topic o --resource-pattern-type prefixed --operation read --operation Alter_Configs",
			"",
			"Adding ACLs for resource `" + o + "`: \n " + acl("User:eve", "10.0.0.1", "READ", "DENY") +
				acl("User:eve", "10.0.0.1", "ALTER_CONFIGS", "DENY") + "\n"},
		{"--list --topic orders --principal User:bob --principal User:nobody", "",
			"ACLs for principal `User:bob`\nCurrent ACLs for resource `" + orders + "`:\n" +
				acl("User:bob", "*", "READ", "ALLOW") + acl("User:bob", "*", "DESCRIBE", "ALLOW") + "\n" +
				"ACLs for principal `User:nobody`\n"},
		{"--list --topic orders --resource-pattern-type match --principal User:eve", "",
			"ACLs for principal `User:eve`\nCurrent ACLs for resource `" + o + "`:\n" + acl("User:eve",
				"10.0.0.1", "READ", "DENY") + acl("User:eve", "10.0.0.1", "ALTER_CONFIGS", "DENY") + "\n"},
		{"--list --group billing --output json", "",
			"[\n  {\n    \"resourceType\": \"GROUP\",\n    \"name\": \"billing\",\n    \"patternType\": \"LITERAL\",\n    \"principal\": \"User:bob\",\n" +
				"    \"host\": \"*\",\n    \"operation\": \"READ\",\n    \"permissionType\": \"ALLOW\"\n  }\n]\n"},
		{"--remove --topic orders", "n\n", "Are you sure you want to delete all ACLs for resource filter `" + orders + "`? (y/n)\n"},
		{"--remove --topic orders --allow-principal User:ann --operation All", "Y\n",
			"Are you sure you want to remove ACLs: \n " + ann("ALL") + " from resource filter `" + orders + "`? (y/n)\n"},
		{"--remove --topic orders --resource-pattern-type match --force", "", ""},
		{"--list", "", "Current ACLs for resource `" + billed + "`:\n" + acl("User:bob", "*", "READ", "ALLOW") + "\n" +
			"Current ACLs for resource `" + tx + "`:\n" + ann("WRITE") + ann("DESCRIBE") + "\n"},
		{"--add --allow-principal User:ann --subject common --subject * --operation Read", "",
			"Adding ACLs for resource `ResourcePattern(resourceType=TOPIC, name=:subject:common, patternType=LITERAL)`: \n " +
				ann("READ") + "\n" +
				"Adding ACLs for resource `ResourcePattern(resourceType=TOPIC, name=:subject:, patternType=PREFIXED)`: \n " +
				ann("READ") + "\n"},
	} {
		args := append([]string{"--bootstrap-server", broker.Addr()}, strings.Fields(c.args)...)
		if code, out, errs := tooltest.Run(t, Command(), c.stdin, args...); code != 0 || out != c.want {
			t.Errorf("%s: exit code %d\n%s%s\nwant\n%s", c.args, code, out, errs, c.want)
		}
	}
	for args, want := range map[string]string{
		"--add --topic t":                                                        "You must specify one of: --allow-principal, --deny-principal when trying to add ACLs.",
		"--add --allow-principal ann --topic t":                                  "Error while executing ACL command: expected a string in format principalType:principalName but got ann",
		"--add --allow-principal User:ann":                                       "You must provide at least one resource",
		"--add --allow-principal User:ann --topic t --operation ClusterAction":   "ResourceType TOPIC only supports operations [READ",
		"--add --allow-principal User:ann --topic t --operation Nonsense":        "ResourceType TOPIC only supports operations [READ",
		"--add --allow-principal User:ann --topic t --resource-pattern-type any": "A '--resource-pattern-type' value of 'ANY' is not valid when adding acls.",
		"--list --resource-pattern-type blah":                                    "Cannot parse argument 'blah' of option resource-pattern-type",
		"--list --subject :.: --resource-pattern-type prefixed":                  "--subject needs a name",
		"--list --add":                                                            "Command must include exactly one action: --list, --add, --remove.",
		"--list --allow-principal User:ann":                                       "--allow-principal",
		"--add --producer --allow-principal User:ann":                             "With --producer you must specify a --topic",
		"--add --consumer --topic t --allow-principal User:ann":                   "With --consumer you must specify a --topic and a --group",
		"--remove --principal User:ann --topic t":                                 "The --principal option is only available if --list is set",
		"--add --allow-principal User:ann --topic t --allow-host 10.0.0.0/88":     "CIDR",
		"--list --bootstrap-controller localhost:1":                               "Only one of --bootstrap-server or --bootstrap-controller must be specified",
		"--add --idempotent --topic t --allow-principal User:ann --operation All": "The --idempotent option is only available if --producer is set",
	} {
		all := append([]string{"--bootstrap-server", broker.Addr()}, strings.Fields(args)...)
		if code, out, errs := tooltest.Run(t, Command(), "", all...); code != 1 || !strings.Contains(out+errs, want) {
			t.Errorf("%s: exit code %d\n%s%s\nwant %s", args, code, out, errs, want)
		}
	}
}
