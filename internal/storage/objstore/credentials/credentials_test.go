package credentials

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// cloud fakes three sources of AWS credentials: STS, the container credentials endpoint and the
// instance metadata service. It answers requests in memory, without a network connection.
type cloud struct {
	requests   atomic.Int32
	issued     atomic.Int32
	hangs      atomic.Bool
	noSessions bool
	noRole     bool
}

const cloudAddress = "http://127.0.0.1:1"

func (c *cloud) RoundTrip(r *http.Request) (*http.Response, error) {
	c.requests.Add(1)
	if c.hangs.Load() {
		<-r.Context().Done()
		return nil, r.Context().Err()
	}
	w := httptest.NewRecorder()
	expires := time.Now().Add(time.Hour).UTC().Format(time.RFC3339)
	issue := func(name string) {
		fmt.Fprintf(w, `{"AccessKeyId":"%s%d","SecretAccessKey":"very-secret","Token":"t","Expiration":%q}`, name, c.issued.Add(1), expires)
	}
	inSession := c.noSessions || r.Header.Get("X-Aws-Ec2-Metadata-Token") == "session"
	switch request := r.Method + " " + r.URL.Path; {
	case request == "POST /sts" && r.FormValue("WebIdentityToken") == "good" && r.FormValue("Action") == "AssumeRoleWithWebIdentity":
		fmt.Fprintf(w, "<R><AssumeRoleWithWebIdentityResult><Credentials><AccessKeyId>%s%d</AccessKeyId><SecretAccessKey>very-secret"+
			"</SecretAccessKey><Expiration>%s</Expiration></Credentials></AssumeRoleWithWebIdentityResult></R>",
			r.FormValue("RoleArn"), c.issued.Add(1), expires)
	case request == "POST /sts":
		http.Error(w, "<ErrorResponse><Error><Code>InvalidIdentityToken</Code></Error></ErrorResponse>", http.StatusBadRequest)
	case request == "GET /agent" && r.Header.Get("Authorization") == "good":
		issue("container")
	case request == "PUT /latest/api/token" && !c.noSessions:
		fmt.Fprint(w, "session")
	case request == "GET /latest/meta-data/iam/security-credentials/" && inSession && !c.noRole:
		fmt.Fprintln(w, "broker")
	case request == "GET /latest/meta-data/iam/security-credentials/broker" && inSession:
		issue("instance")
	default:
		http.NotFound(w, r)
	}
	return w.Result(), nil
}

type variables = map[string]string

// start returns a Provider with the given environment, and a temporary home directory that contains
// the given files. In both, "~" stands for that directory.
func start(t *testing.T, o Options, c *cloud, env, files variables) (p *Provider, home string) {
	t.Helper()
	home = t.TempDir()
	for name, content := range files {
		write(t, filepath.Join(home, name), strings.ReplaceAll(content, "~", home))
	}
	all := variables{"HOME": home, "AWS_EC2_METADATA_SERVICE_ENDPOINT": cloudAddress, "AWS_ENDPOINT_URL_STS": cloudAddress + "/sts"}
	maps.Copy(all, env)
	getenv := func(name string) string { return strings.ReplaceAll(all[name], "~", home) }
	o.File = strings.ReplaceAll(o.File, "~", home)
	p, err := New(o, Host{Getenv: getenv, Remote: c, Local: c})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Close)
	return p, home
}

func write(t *testing.T, path, content string) {
	t.Helper()
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(content), 0o600)); err != nil {
		t.Fatal(err)
	}
}

func wantAccessKey(t *testing.T, p *Provider, want string) {
	t.Helper()
	keys, err := p.Get(t.Context())
	if err != nil || keys.Access != want || want != "" && keys.Secret != "very-secret" {
		t.Errorf("got the access key %q and the error %v, want %q with its secret", keys.Access, err, want)
	}
}

var files = variables{
	"good":  "good\n",
	"bad":   "bad",
	"aiven": "aws.access.key.id=other\nrsm.config.storage.aws.access.key.id=file\naws.secret.access.key=very-secret\n",
	"profiles": "[default]\naws_access_key_id = default # mine\r\naws_secret_access_key=very-secret\n; aws_access_key_id=old\n" +
		"[ work ]\naws_access_key_id=work\n[half]\naws_access_key_id=half\n",
	".aws/config": "[profile work]\naws_access_key_id=loses\naws_secret_access_key=very-secret\n" +
		"[profile web]\nrole_arn=profile-role\nweb_identity_token_file=~/good\n" +
		"[profile chained]\nrole_arn=r\nsource_profile=default\n[profile process]\ncredential_process=true\n",
}

func TestTheFirstSourceThatIsSetUpGivesTheKeys(t *testing.T) {
	env := variables{}
	for _, c := range []struct {
		more variables
		o    Options
		want string
	}{
		{want: "instance1"},
		{more: variables{"AWS_CONTAINER_CREDENTIALS_FULL_URI": cloudAddress + "/agent", "AWS_CONTAINER_AUTHORIZATION_TOKEN": "good"},
			want: "container1"},
		{more: variables{"AWS_CONTAINER_AUTHORIZATION_TOKEN": "bad", "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE": "~/good"},
			want: "container1"},
		{more: variables{"AWS_SHARED_CREDENTIALS_FILE": "~/profiles"}, want: "default"},
		{more: variables{"AWS_PROFILE": "web"}, want: "profile-role1"},
		{more: variables{"AWS_PROFILE": "work"}, want: "work"},
		{more: variables{"AWS_WEB_IDENTITY_TOKEN_FILE": "~/good", "AWS_ROLE_ARN": "role"}, want: "role1"},
		{more: variables{"AWS_ACCESS_KEY_ID": "env", "AWS_SECRET_ACCESS_KEY": "very-secret\n"}, want: "env"},
		{o: Options{Property: func(string) (string, bool) { return "very-secret", true }}, want: "very-secret"},
		{o: Options{File: "~/aiven"}, want: "file"},
		{o: Options{AccessKey: "static", SecretKey: "very-secret"}, want: "static"},
		{o: Options{Source: Instance}, want: "instance1"},
		{o: Options{Source: Profile}, want: "work"},
		{o: Options{Source: Anonymous}, want: ""},
	} {
		maps.Copy(env, c.more)
		p, _ := start(t, c.o, &cloud{}, env, files)
		wantAccessKey(t, p, c.want)
	}
	p, _ := start(t, Options{}, &cloud{noSessions: true}, nil, nil)
	wantAccessKey(t, p, "instance1")
}

func TestASourceThatIsWrongLeadsToNoOtherIdentity(t *testing.T) {
	for _, c := range []struct {
		env      variables
		o        Options
		want     string
		requests int32
	}{
		{env: variables{"AWS_EC2_METADATA_DISABLED": "TRUE"}, want: "AWS_ACCESS_KEY_ID is not set"},
		{env: variables{"AWS_EC2_METADATA_DISABLED": "true"}, o: Options{Source: Instance}, want: "turned off"},
		{env: variables{"AWS_SECRET_ACCESS_KEY": "very-secret"}, want: "only one of"},
		{env: variables{"AWS_WEB_IDENTITY_TOKEN_FILE": "~/good"}, want: "AWS_ROLE_ARN"},
		{env: variables{"AWS_WEB_IDENTITY_TOKEN_FILE": "~/none", "AWS_ROLE_ARN": "r"}, want: "reading the token"},
		{env: variables{"AWS_WEB_IDENTITY_TOKEN_FILE": "~/bad", "AWS_ROLE_ARN": "r"}, want: "InvalidIdentityToken", requests: 1},
		{env: variables{"AWS_PROFILE": "typo"}, want: "which AWS_PROFILE names"},
		{env: variables{"AWS_PROFILE": "half", "AWS_SHARED_CREDENTIALS_FILE": "~/profiles"}, want: "only one of"},
		{env: variables{"AWS_PROFILE": "chained"}, want: "has role_arn"},
		{env: variables{"AWS_PROFILE": "process"}, want: "has credential_process"},
		{env: variables{"AWS_CONTAINER_CREDENTIALS_FULL_URI": cloudAddress + "/agent"}, want: "404", requests: 1},
		{o: Options{File: "~/good"}, want: "aws.access.key.id is not set in the file"},
		{o: Options{Source: Environment}, want: "AWS_ACCESS_KEY_ID is not set"},
	} {
		services := &cloud{}
		p, _ := start(t, c.o, services, c.env, files)
		_, err := p.Get(t.Context())
		text := fmt.Sprint(err)
		if !errors.Is(err, ErrUnusable) || !strings.Contains(text, c.want) || strings.Contains(text, "very-secret") {
			t.Errorf("%v: got %v, want a lasting error with %q", c.env, err, c.want)
		}
		if services.requests.Load() != c.requests {
			t.Errorf("%v: got %d requests, want %d", c.env, services.requests.Load(), c.requests)
		}
	}
}

func TestWithoutARoleThereAreNoKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		silent := &cloud{}
		silent.hangs.Store(true)
		for want, services := range map[string]*cloud{"the instance has no role": {noRole: true}, "gives no role": silent} {
			p, _ := start(t, Options{}, services, nil, nil)
			begin := time.Now()
			_, err := p.Get(t.Context())
			if !errors.Is(err, ErrUnusable) || !strings.Contains(err.Error(), want) || time.Since(begin) > 2*instanceTimeout {
				t.Errorf("got %v after %v, want a lasting error with %q within %v", err, time.Since(begin), want, 2*instanceTimeout)
			}
		}
	})
}

func TestATokenIsOnlySentToAnAgentOrOverTLS(t *testing.T) {
	for address, want := range map[string]bool{
		"http://127.0.0.9/x": true, "http://[::1]/x": true, "https://agent.invalid/x": true,
		"http://agent.invalid/x": false, "http://127.0.0.1.invalid/": false, "%": false,
	} {
		if isContainerAgent(address) != want {
			t.Errorf("%s: got %v, want %v", address, !want, want)
		}
	}
}

func TestKeysAreRenewedBeforeTheyExpireAndNobodyWaitsForThat(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		services := &cloud{}
		p, _ := start(t, Options{}, services, nil, nil)
		wantAccessKey(t, p, "instance1")
		time.Sleep(55 * time.Minute)
		wantAccessKey(t, p, "instance1")
		time.Sleep(2 * time.Minute)
		wantAccessKey(t, p, "instance1")
		synctest.Wait()
		wantAccessKey(t, p, "instance2")

		services.hangs.Store(true)
		time.Sleep(57 * time.Minute)
		begin := time.Now()
		before := services.requests.Load()
		for range 100 {
			wantAccessKey(t, p, "instance2")
		}
		synctest.Wait()
		if time.Since(begin) > 0 || services.requests.Load() != before+1 {
			t.Errorf("100 calls took %v and %d requests, want no time and 1", time.Since(begin), services.requests.Load()-before)
		}

		time.Sleep(3 * time.Minute)
		if _, err := p.Get(t.Context()); err == nil || errors.Is(err, ErrUnusable) {
			t.Errorf("got %v for keys that have expired, want an error that may pass", err)
		}
		services.hangs.Store(false)
		time.Sleep(shortestInterval)
		wantAccessKey(t, p, "instance3")
	})
}

func TestAFileIsReadAgainAndItsKeysOutlastItsReplacement(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		profile := func(access string) string {
			return "[default]\naws_secret_access_key=very-secret\naws_access_key_id=" + access
		}
		p, home := start(t, Options{}, &cloud{}, nil, variables{".aws/credentials": profile("first")})
		wantAccessKey(t, p, "first")
		for _, step := range []struct{ content, want string }{{"", "first"}, {profile("second"), "second"}} {
			write(t, filepath.Join(home, ".aws/credentials"), step.content)
			time.Sleep(rereadInterval)
			wantAccessKey(t, p, "first")
			synctest.Wait()
			wantAccessKey(t, p, step.want)
		}
	})
}

func TestOptionsThatContradictEachOtherAreRefused(t *testing.T) {
	for _, o := range []Options{
		{AccessKey: "a"}, {SessionToken: "t"}, {AccessKey: "a", SecretKey: "s", File: "f"},
		{AccessKey: "a", SecretKey: "s", Source: Instance}, {File: "f", Source: Profile},
	} {
		if _, err := New(o, Host{}); err == nil {
			t.Errorf("%+v was accepted", o)
		}
	}
	source, err := SourceOfClass("software.amazon.awssdk.auth.credentials.ContainerCredentialsProvider")
	if source != Container || err != nil {
		t.Errorf("got %v and %v for the class of containers", source, err)
	}
	if _, err := SourceOfClass("com.example.ContainerCredentialsProvider"); err == nil {
		t.Error("a class of somebody else was accepted")
	}
}
