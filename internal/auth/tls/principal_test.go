package tls

import (
	"strings"
	"testing"
)

// The expected principal names come from Apache Kafka 4.4.0's SslPrincipalMapper. An expected value
// that begins with "!" is a substring of the error message.
func TestPrincipalRulesMatchKafka(t *testing.T) {
	for _, c := range [][3]string{
		{"", "CN=x,O=y", "CN=x,O=y"},
		{"RULE:^CN=(.*?),OU=ServiceUsers.*$/$1/,DEFAULT", "CN=serviceuser,OU=ServiceUsers,O=Unknown", "serviceuser"},
		{"RULE:^CN=(.*?),OU=ServiceUsers.*$/$1/,DEFAULT", "CN=x", "CN=x"},
		{"RULE:^CN=(.*?), *OU=(.*?), *O=(.*?)$/$1@$2/L, RULE:^.*[Cc][Nn]=([a-zA-Z0-9.]*).*$/$1/L",
			"CN=AdminUser,OU=Admin,O=Unknown", "adminuser@admin"},
		{"RULE:^.*[Cc][Nn]=([a-zA-Z0-9.]*).*$/$1/U", "cn=Bob.x,O=y", "BOB.X"},
		{"RULE:.*/x/", "CN=a", "xx"},
		{"RULE:^CN=(.*)$/$2$1/", "CN=a", "$2a"},
		{`RULE:^CN=(.*)$/\$1$1/`, "CN=a", "$1a"},
		{`RULE:^CN=(.*)$/a\/b$1/`, "CN=a", "a/ba"},
		{"RULE:^CN=(.*)$/$10/", "CN=a", "a0"},
		{"RULE:^CN=(.*)$/$0-$1/, , DEFAULT", "CN=a", "CN=a-a"},
		{",DEFAULT", "CN=a", "CN=a"},
		{"DEFAULT,RULE:x/y/", "CN=a", "CN=a"},
		{`RULE:^CN=(.*),O=(.*)$/$2.$1/L,RULE:^CN=(.*)$/\\$1/`, "CN=aB", `\aB`},
		{"RULE:^O=a$/x/", "CN=a", "!no rule"},
		{"default", "CN=a", "!invalid rule"},
		{"RULE:^CN=a$/$1", "CN=a", "!invalid rule"},
		{"RULE:^CN=(.*)$/$1/LU", "CN=aB", "!invalid rule"},
		{"RULE:^CN=(.*)$/$1/L DEFAULT", "CN=aB", "!invalid rule"},
		{"RULE:(a/$1/", "CN=aB", "!not a valid regular expression"},
	} {
		p, err := ParsePrincipalRules(c[0])
		got := ""
		if err == nil {
			got, err = p.apply(c[1])
		}
		if want, isError := strings.CutPrefix(c[2], "!"); isError != (err != nil) ||
			isError && !strings.Contains(err.Error(), want) || !isError && got != want {
			t.Errorf("%q of %q: %q, %v; want %q", c[0], c[1], got, err, c[2])
		}
	}
}
