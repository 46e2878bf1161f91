package watch

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"gregor/internal/metadata"
	"gregor/internal/tiered/setup"
)

// registration returns the RegisterBrokerRecord of a broker with one listener, "A". The file
// argument holds the settings of its properties file, such as "a=1 b=2".
func registration(id int32, file string) *metadata.RegisterBrokerRecord {
	settings := map[string]string{}
	for setting := range strings.FieldsSeq(file) {
		name, value, _ := strings.Cut(setting, "=")
		settings[name] = value
	}
	r := &metadata.RegisterBrokerRecord{
		BrokerID: id, EndPoints: []metadata.RecordEndpoint{{Name: "A", SecurityProtocol: int16(metadata.SASLSSL)}},
	}
	for _, name := range Features(settings, setup.IdentifyDescribed(settings)) {
		r.Features = append(r.Features, metadata.RecordFeature{Name: name, MaxSupportedVersion: 1})
	}
	return r
}

func wantDifferences(t *testing.T, image *metadata.Image, want string) {
	t.Helper()
	var got []string
	for b := range image.Brokers() {
		for _, p := range differences(image, b.ID) {
			got = append(got, fmt.Sprint(b.ID, " ", p.Subject))
		}
	}
	slices.Sort(got)
	if strings.Join(got, ", ") != want {
		t.Errorf("got the problems %q, want %q", got, want)
	}
}

func TestOnlyTheBrokerThatDiffersReports(t *testing.T) {
	const store = "remote.log.storage.system.enable=true remote.log.storage.url="
	for _, c := range []struct{ others, third, want string }{
		{"log.retention.hours=8760", "", "3 log.retention.ms"},
		{"log.retention.hours=1", "log.retention.minutes=60", ""},
		{"deleted.topic.retention.ms=1000", "", "3 deleted.topic.retention.ms"},
		{store + "s3://b", "", "3 remote.log.storage.url"},
		{"", store + "s3://b", "3 remote.log.storage.url"},
		{store + "s3://b/p", store + "s3://b/p/", ""},
		{"", "offsets.retention.minutes=1 log.cleaner.enable=TRUE", "3 offsets.retention.minutes"},
		{"schema.registry.listener=a", "schema.registry.listener=b schema.registry.authentication=optional",
			"3 schema.registry.authentication"},
		{"schema.registry.listener=a schema.registry.authentication=required web.console=login", "", ""},
		{"web.console=login", "web.console=insecure", "3 web.console"},
		{"audit.log.file=/a", "audit.log.file=/b", ""},
		{"audit.log.file=/a", "", "3 audit.log.file"},
		{"super.users=User:a;User:b", "super.users=User:b;User:a", ""},
		{"super.users=User:a", "super.users=User:b", "3 super.users"},
		{"", "allow.everyone.if.no.acl.found=FALSE", ""},
		{"sasl.enabled.mechanisms=PLAIN", "listener.name.a.sasl.enabled.mechanisms=PLAIN", ""},
		{"listener.name.a.ssl.client.auth=required", "ssl.client.auth=required", "3 listener.name.a.ssl.client.auth"},
	} {
		wantDifferences(t,
			after(t, metadata.NewImage("c"), registration(1, c.others), registration(2, c.others), registration(3, c.third)), c.want)
	}
	open := registration(3, "")
	open.EndPoints = append(open.EndPoints, metadata.RecordEndpoint{Name: "B"})
	wantDifferences(t, after(t, metadata.NewImage("c"), registration(1, ""), registration(2, ""), open), "3 listeners")
}

func TestBothOfTwoBrokersReportUntilADynamicSettingMakesThemAlike(t *testing.T) {
	apache := &metadata.RegisterBrokerRecord{BrokerID: 3}
	image := after(t, metadata.NewImage("c"), registration(1, "log.retention.hours=1"), registration(2, ""), apache)
	wantDifferences(t, image, "1 log.retention.ms, 2 log.retention.ms")
	for _, resource := range []string{"", "2"} {
		change := &metadata.ConfigRecord{
			ResourceType: int8(metadata.BrokerConfig), ResourceName: resource, Name: "log.retention.ms", Value: new("3600000"),
		}
		wantDifferences(t, after(t, image, change), "")
	}
}

func TestRegistrationHasNothingThatIsMadeFromASecret(t *testing.T) {
	with := func(secret string) []string {
		file := map[string]string{}
		for _, name := range []string{
			"delegation.token.secret.key", "ssl.key.password", "listener.name.a.plain.sasl.jaas.config",
			"sasl.oauthbearer.jwks.endpoint.url",
		} {
			file[name] = secret
		}
		return Features(file, nil)
	}
	if !slices.Equal(with("one"), with("two")) {
		t.Errorf("got %q and %q for two secrets, want the same", with("one"), with("two"))
	}
}
