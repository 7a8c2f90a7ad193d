{{/*
The variables of a member, as a YAML list: those of the chart, and then `environment`.

A StatefulSet that was first installed with a chart before 0.5.0 can define a variable twice. A patch
that removes one definition deletes both, so the upgrade fails instead.
*/}}
{{- define "kvorum.memberVariables" -}}
{{- $overrides := .Values.environment | default dict }}
{{- $variables := list }}
{{- $replaced := dict }}
{{- range include "kvorum.chartVariables" . | fromYamlArray }}
{{- /* The URLs need the name of the pod, even if an override then renames the member. */}}
{{- if or (eq .name "ETCD_NAME") (not (hasKey $overrides .name)) }}{{ $variables = append $variables . }}
{{- else }}{{ $_ := set $replaced .name .value }}
{{- end }}
{{- end }}
{{- range $name, $value := $overrides }}
{{- $text := include "kvorum.expandReplaced" (list $name (include "kvorum.text" $value) $replaced) }}
{{- $variables = append $variables (dict "name" $name "value" $text) }}
{{- end }}

{{- $installed := dict }}
{{- range include "kvorum.installedVariables" . | fromYamlArray }}
{{- if and (hasKey $installed .name) (ne .name "ETCD_NAME") }}
{{- fail (printf "the installed StatefulSet defines %s twice, so Kubernetes cannot patch it. Run `kubectl delete statefulset %s --namespace %s --cascade=orphan`, which keeps the pods and their volumes, and upgrade again" .name $.Release.Name $.Release.Namespace) }}
{{- end }}
{{- $_ := set $installed .name true }}
{{- end }}
{{- toYaml $variables }}
{{- end }}

{{/* The variables of the installed StatefulSet, as a YAML list. Empty for `helm template`. */}}
{{- define "kvorum.installedVariables" -}}
{{- $variables := list }}
{{- range lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name | dig "spec" "template" "spec" "containers" list }}
{{- if eq .name "etcd" }}{{ $variables = .env | default list }}{{ end }}
{{- end }}
{{- toYaml $variables }}
{{- end }}

{{/*
Replaces $(NAME) in an override with the chart's value of NAME, if no earlier variable defines NAME.
Takes the override's name, its text, and the chart's values of the overridden variables.
*/}}
{{- define "kvorum.expandReplaced" -}}
{{- $own := index . 0 }}
{{- $parts := list }}
{{- /* Kubernetes reads $$ as an escaped dollar sign. */}}
{{- range $part := splitList "$$" (index . 1) }}
{{- range $name, $value := index $ 2 }}
{{- if ge $name $own }}{{ $part = replace (printf "$(%s)" $name) $value $part }}{{ end }}
{{- end }}
{{- $parts = append $parts $part }}
{{- end }}
{{- join "$$" $parts }}
{{- end }}
