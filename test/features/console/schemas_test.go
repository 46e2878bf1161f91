package console

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/test/kit"
)

const withRegistry = "schema.registry.listener=http://localhost:0"

func orderSchema(moreFields string) string {
	return `{"type":"record","name":"Order","fields":[{"name":"id","type":"long"},{"name":"state","type":"State"}` + moreFields + `]}`
}

// post submits a form directly over HTTP, which is faster than using the browser.
func post(t *testing.T, address string, fields ...string) {
	t.Helper()
	form := url.Values{}
	for _, field := range fields {
		name, value, _ := strings.Cut(field, "=")
		form.Set(name, value)
	}
	resp, err := http.PostForm(address, form)
	kit.Must(t, err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	kit.Must(t, err)
	if resp.StatusCode != http.StatusOK {
		t.Fatalf("%v gets status %d: %s", fields, resp.StatusCode, body)
	}
}

func TestSchemas(t *testing.T) {
	b, s := start(t, withRegistry)
	kit.CreateTopic(t, s.Addr, "orders", 1)
	register := func(subject, format, text string, more ...string) {
		post(t, b.base+"/subjects", append(more, "action=register-schema", "subject="+subject, "format="+format, "schema="+text)...)
	}
	register("state", "AVRO", `{"type":"enum","name":"State","symbols":["NEW","SHIPPED"]}`)
	register("orders-value", "AVRO", orderSchema(""), "references=State=state:1")
	register("orders-key", "AVRO", `"string"`)
	register("orders-Refund", "PROTOBUF", `syntax = "proto3"; message Other {} message Refund { int32 cents = 1; }`)
	register(markup, "JSON", `{"type":"object","required":["note"]}`)
	register(markup, "JSON", fmt.Sprintf(`{"type":"object","required":["note"],"description":%q}`, "</textarea></pre>"+markup))

	checkSubjectPages(b)
	checkRecordsWithSchemas(b, s.Addr)

	b.open("/subjects?sort-subjects=-Id")
	b.review("subjects")
	b.follow(markup)
	b.see("pre", "<img src=x")
	b.follow("Differences")
	b.see("ins", "<img src=x")
	b.follow("Change")
	b.act("set-level", "level=FULL", "confirm="+markup)
	b.refused("from 1 up", "delete-version", "version=0", "confirm="+markup)
	post(t, b.base+"/subject/change?name="+url.QueryEscape(markup), "action=delete-version", "version=2", "confirm="+markup)
	b.follow("Schema")
	b.see("main", "Version 1 of 2", "FULL", "2 deleted")
	b.follow("Change")
	b.destroy("delete-subject", markup)
	b.count("tbody tr", 4)
	b.follow("Show deleted subjects too")
	b.see("tbody", markup+" deleted")
	post(t, b.base+"/subject/change?name="+url.QueryEscape(markup), "action=delete-subject", "how=permanently", "confirm="+markup)
	b.open("/subjects?deleted=true")
	b.count("tbody tr", 4)
}

func checkSubjectPages(b *browser) {
	b.open("/topic/schemas?name=orders")
	b.count("tbody tr", 3)
	b.open("/subject/change?name=orders-value")
	b.refused("coupon", "register-schema", "schema="+orderSchema(`,{"name":"coupon","type":"string"}`))
	b.review("incompatible")
	b.navigateBy(`text => {
		document.querySelector("[name=schema]").value = text;
		document.querySelector("[value=check-schema]").click();
	}`, orderSchema(`,{"name":"coupon","type":"string","default":""}`))
	b.see(".message.good", "Nothing is registered")
	b.act("register-schema") // the form has kept the schema
	b.see("dl", "Version 2 of 2", "BACKWARD", "Topic orders")
	b.review("subject")
	b.follow("state")
	b.see("[aria-label='other schemas']", "orders-value 1", "orders-value 2")
	b.open("/subject/differences?name=orders-value")
	b.see("ins", `"name": "coupon"`)
	b.screenshot("differences", "light")
}

func checkRecordsWithSchemas(b *browser, addr string) {
	t, produce := b.t, b.base+"/topic/produce?name=orders"
	b.open("/topic/produce?name=orders")
	b.refused("does not fit version 2", "produce", `key="ann"`, `value={"id":1,"state":"LOST","coupon":""}`)
	b.review("produce")
	b.act("produce", `value={"id":1,"state":"SHIPPED"}`, "value-version=1")
	b.see("main", "Avro, id 2", `"state": "SHIPPED"`)
	b.review("record")
	post(t, produce, "action=produce", "key-format=long", "key=4711",
		"value-format=schema", "value-subject=orders-Refund", "value-message=Refund", `value={"cents":995}`)
	post(t, produce, "action=produce", "value-format=schema", "value-subject="+markup, `value={"note":"call first"}`)
	kit.Produce(t, kit.Client(t, addr), &kgo.Record{Topic: "orders", Value: []byte{0, 0, 0, 0, 99, 2}})
	written := kit.ReadPartition(t, addr, "orders", 0, 4)
	if got, want := fmt.Sprintf("%x %x", written[0].Value, written[1].Value), "00000000020202 0000000004020208e307"; got != want {
		t.Errorf("the values are %s, want %s", got, want)
	}

	b.follow("Records")
	b.see("#records", "4711 long, guessed", `{"cents":995} Protobuf, id 4`, "JSON Schema, id 6", "not decoded", "schema 99")
	b.screenshot("decoded", "light")
	for search, offset := range map[string]string{
		"text=SHIPPED": "0", "key=ann": "0", "text=995": "1", "text=471": "1", "text=call": "2", "value-as=hex&text=6302": "3",
	} {
		_, body := get(t, b.base+"/topic/records?name=orders&from=oldest&"+search)
		if strings.Count(body, "<tr>") != 2 || !strings.Contains(body, "offset="+offset) {
			t.Errorf("%s must find only offset %s: %s", search, offset, body)
		}
	}
}

func TestEachUserHasTheirOwnPermissionsAtTheRegistry(t *testing.T) {
	b := newBrowser(t)
	port, ca := kit.FreePort(t), kit.NewAuthority(t)
	s := kit.Start(t, kit.Options{Ours: true, Port: port, Extra: withConsole(
		"web.console=login", "schema.registry.listener=https://localhost:0", authorizer, "super.users=User:admin;User:ANONYMOUS",
		"ssl.keystore.type=PEM", "ssl.keystore.location="+ca.Issue("broker", time.Now().Add(time.Hour)),
		fmt.Sprintf("listeners=PLAINTEXT://localhost:%d,SASL_PLAINTEXT://localhost:0", port), "sasl.enabled.mechanisms=PLAIN",
		`listener.name.sasl_plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_admin="secret" user_ann="secret";`,
	)})
	kit.CreateTopic(t, s.Addr, "orders", 1)
	// min.insync.replicas exceeds the replication factor, which the console lists under its
	// findings.
	kit.CreateTopic(t, s.Addr, "salaries", 1, "min.insync.replicas", "2")
	kit.MustTool(t, "acls", "--bootstrap-server", s.Addr,
		"--add", "--allow-principal", "User:ann", "--operation", "Read", "--topic", "orders")
	b.base = consoleURL(t, s)
	b.open("/")
	b.submit("login", "user=admin", "password=secret")
	b.see("#findings", "min.insync.replicas")
	b.follow("Schemas")
	b.act("register-schema", "subject=salaries-value", `schema={"type":"enum","name":"Band","symbols":["GENEROUS"]}`)
	b.open("/topic/produce?name=orders")
	b.act("produce", "value-format=schema", "value-subject=salaries-value", `value="GENEROUS"`)
	b.see("pre", "GENEROUS")
	b.submit("logout")

	b.submit("login", "user=ann", "password=secret")
	b.follow("All findings and checks")
	b.see("#checks", "you lack a permission")
	b.count("#findings tbody tr", 0)
	b.review("findings-without-permission")
	b.follow("Topics")
	b.see("#topics", "orders", "Sizes need the permission")
	b.open("/topic/records?name=orders")
	b.see("#records", "not decoded", "binary: 00 00 00 00 01 00")
	b.follow("0")
	b.refused("You may not", "send-again")
	b.open("/topic/records?name=salaries&export=json")
	b.see("[role=alert]", "may not see it")
	b.open("/topic/delete-records?name=orders&before=the+end")
	b.refused("You may not", "delete-records", "confirm=orders")
	b.follow("Schemas")
	b.see("main", "No subjects")
	b.refused("You may not", "register-schema", "subject=orders-value", `schema="int"`)
}

func TestAnotherRegistryMayBeDownAndIsNotChangedByEverybody(t *testing.T) {
	var up atomic.Bool
	registry := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Path == "/subjects":
			fmt.Fprint(w, "[]")
		case up.Load():
			fmt.Fprint(w, `{"schema":"\"int\""}`)
		default:
			<-r.Context().Done()
		}
	}))
	t.Cleanup(registry.Close)
	b, s := start(t, "web.console.schema.registry.url="+registry.URL, authorizer, "allow.everyone.if.no.acl.found=true")
	kit.CreateTopic(t, s.Addr, "orders", 1)
	kit.Produce(t, kit.Client(t, s.Addr), &kgo.Record{Topic: "orders", Value: []byte{0, 0, 0, 0, 7, 84}})
	b.open("/topic/records?name=orders")
	b.see("#records", "not available", "binary: 00")
	if resp, body := get(t, b.base+"/topic/records?name=orders&export=json"); resp.StatusCode == http.StatusOK {
		t.Errorf("an export without the registry looks complete: %s", body)
	}
	up.Store(true)
	b.see("#records", "42 Avro, id 7")
	kit.MustTool(t, "acls", "--bootstrap-server", s.Addr, "--add", "--allow-principal", "User:ANONYMOUS",
		"--operation", "Describe", "--operation", "ClusterAction", "--cluster")
	b.follow("Schemas")
	b.refused("Alter on the cluster", "register-schema", "subject=s", `schema="int"`)
}
