package kubernetes

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// pod has the fields of a Pod that the kubelet supports.
type pod struct {
	Metadata struct {
		Name, UID                  string
		DeletionGracePeriodSeconds *int
	}
	Spec struct {
		NodeName, RestartPolicy, ServiceAccountName string
		SecurityContext                             struct{ RunAsUser, RunAsGroup int }
		InitContainers, Containers                  []container
		Volumes                                     []volume
	}
}

type reference struct{ Name, Key string }

type container struct {
	Image   string
	Command []string
	EnvFrom []struct{ SecretRef reference }
	Env     []struct {
		Name, Value string
		ValueFrom   struct {
			FieldRef     struct{ FieldPath string }
			SecretKeyRef reference
		}
	}
	VolumeMounts   []struct{ Name, MountPath string }
	ReadinessProbe struct {
		HTTPGet struct {
			Scheme, Path string
			Port         int
		}
	}
	Lifecycle struct {
		PreStop struct{ Exec struct{ Command []string } }
	}
}

// volume is a volume of a pod, or one source of a projected volume.
type volume struct {
	Name                  string
	ConfigMap             reference
	Secret                struct{ SecretName string }
	PersistentVolumeClaim struct{ ClaimName string }
	ServiceAccountToken   struct{ Path string }
	Projected             struct{ Sources []volume }
}

// runArguments prepares the files of a container, and returns the arguments of docker. Each start
// reads the ConfigMaps and Secrets again, and fails if one is gone.
func (w *worker) runArguments(c container) ([]string, error) {
	spec, root := w.pod.Spec, filepath.Join(w.cluster.engine.Dir, w.Name)
	own := filepath.Join(root, w.pod.Metadata.UID)
	resolver := fmt.Sprintf("nameserver %s\nsearch %s.svc.cluster.local\noptions ndots:5\n", w.cluster.gateway, w.Name)
	errs := []error{writeFiles(own, map[string]string{"resolv.conf": resolver})}
	args := []string{
		"run", "--rm", "--pull=never", "--read-only", "--cap-drop=ALL", "--entrypoint=", "--network", w.Name,
		"--name", w.container, "--hostname", w.pod.Metadata.Name, "--volume", own + "/resolv.conf:/etc/resolv.conf",
		"--user", fmt.Sprint(spec.SecurityContext.RunAsUser, ":", spec.SecurityContext.RunAsGroup),
	}
	for _, mount := range c.VolumeMounts {
		v := spec.Volumes[slices.IndexFunc(spec.Volumes, func(v volume) bool { return v.Name == mount.Name })]
		dir := filepath.Join(own, v.Name)
		if claim := v.PersistentVolumeClaim.ClaimName; claim != "" {
			dir = filepath.Join(root, claim)
		}
		for _, source := range append(v.Projected.Sources, v) {
			files, err := w.filesOf(source)
			errs = append(errs, err, writeFiles(dir, files))
		}
		args = append(args, "--volume", dir+":"+mount.MountPath)
	}
	env, err := w.variables(c)
	for name, value := range env {
		args = append(args, "--env", name+"="+value)
	}
	args = append(args, c.Image)
	for _, word := range c.Command {
		args = append(args, expand(word, env))
	}
	return args, errors.Join(append(errs, err)...)
}

func (w *worker) variables(c container) (map[string]string, error) {
	env := map[string]string{"KUBERNETES_SERVICE_HOST": w.cluster.gateway, "KUBERNETES_SERVICE_PORT": "6443"}
	for _, from := range c.EnvFrom {
		secret, err := w.secret(from.SecretRef.Name)
		if err != nil {
			return nil, err
		}
		maps.Copy(env, secret)
	}
	fields := map[string]string{"metadata.name": w.pod.Metadata.Name, "metadata.namespace": w.Name, "spec.nodeName": w.pod.Spec.NodeName}
	for _, v := range c.Env {
		env[v.Name] = expand(v.Value, env) + fields[v.ValueFrom.FieldRef.FieldPath]
		if ref := v.ValueFrom.SecretKeyRef; ref.Name != "" {
			secret, err := w.secret(ref.Name)
			if err != nil {
				return nil, err
			}
			env[v.Name] = secret[ref.Key]
		}
	}
	return env, nil
}

// expand replaces $(NAME) and $$ as Kubernetes does.
func expand(text string, env map[string]string) string {
	pairs := []string{"$$", "$"}
	for name, value := range env {
		pairs = append(pairs, "$("+name+")", value)
	}
	return strings.NewReplacer(pairs...).Replace(text)
}

func (w *worker) filesOf(v volume) (map[string]string, error) {
	switch {
	case v.Secret.SecretName != "":
		return w.secret(v.Secret.SecretName)
	case v.ConfigMap.Name != "":
		var configMap struct{ Data map[string]string }
		err := w.call("GET", "configmaps/"+v.ConfigMap.Name, "", &configMap)
		return configMap.Data, err
	case v.ServiceAccountToken.Path != "":
		var request struct{ Status struct{ Token string } }
		err := w.call("POST", "serviceaccounts/"+w.pod.Spec.ServiceAccountName+"/token", "{}", &request)
		return map[string]string{v.ServiceAccountToken.Path: request.Status.Token}, err
	}
	return nil, nil
}

func (w *worker) secret(name string) (map[string]string, error) {
	var secret struct{ Data map[string][]byte }
	err := w.call("GET", "secrets/"+name, "", &secret)
	texts := map[string]string{}
	for key, value := range secret.Data {
		texts[key] = string(value)
	}
	return texts, err
}

// writeFiles writes files into a directory to which every user may write, as with fsGroup.
func writeFiles(dir string, files map[string]string) error {
	errs := []error{os.MkdirAll(dir, 0o755), os.Chmod(filepath.Dir(dir), 0o755), os.Chmod(dir, 0o777)}
	for name, text := range files {
		path := filepath.Join(dir, name)
		errs = append(errs, os.WriteFile(path, []byte(text), 0o644), os.Chmod(path, 0o644))
	}
	return errors.Join(errs...)
}
