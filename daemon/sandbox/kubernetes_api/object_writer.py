"""Creates, updates, patches and deletes objects. No operation awaits, so that each one is atomic."""

import asyncio
from collections.abc import Mapping
from dataclasses import dataclass, replace
from typing import Any

from daemon.sandbox.kubernetes_api import admission, definitions, managed_fields, patches, schemas, validation
from daemon.sandbox.kubernetes_api.errors import (
    JsonObject,
    already_exists,
    bad_request,
    cause,
    conflict,
    forbidden,
    invalid,
    not_found,
    unprocessable_patch,
    unsupported_media_type,
)
from daemon.sandbox.kubernetes_api.managed_fields import (
    FieldManager,
    requested_entries,
    timestamp,
    update_managed_fields,
    update_replicas_manager,
)
from daemon.sandbox.kubernetes_api.resources import DEFINITIONS, NAMESPACES, Catalog, Resource, ResourceKey
from daemon.sandbox.kubernetes_api.storage import Key, Storage, StoredObject
from daemon.sandbox.kubernetes_api.subresources import apply_scale, to_scale
from daemon.sandbox.kubernetes_api.targets import Target

JSON_PATCH = "application/json-patch+json"
MERGE_PATCH = "application/merge-patch+json"
STRATEGIC_MERGE = "application/strategic-merge-patch+json"
APPLY = frozenset({"application/apply-patch+yaml", "application/apply-patch+cbor"})
# The garbage collector deletes dependents in the background, after the response for the owner.
GARBAGE_COLLECTION_DELAY_SECONDS = 0.01


@dataclass(frozen=True, slots=True)
class WriteOptions:
    manager: str
    dry_run: bool = False
    strict: bool = False  # fieldValidation=Strict
    force: bool = False  # of server-side apply


class ObjectWriter:
    def __init__(self, storage: Storage, catalog: Catalog) -> None:
        self._storage = storage
        self._catalog = catalog

    def find(self, target: Target) -> StoredObject:
        stored = self._storage.get(target.resource.key, target.key)
        if stored is None:
            raise not_found(target.resource.group, target.resource.plural, target.name)
        return stored

    def create(self, target: Target, body: Any, options: WriteOptions) -> StoredObject:
        resource = target.resource
        value = admission.read_body(target, body)
        metadata = value["metadata"]
        self._check_namespace(target, str(metadata.get("name", "")))
        admission.set_identity(target, metadata)

        if target.version in resource.status:
            value.pop("status", None)
        if set_defaults := admission.CREATION_DEFAULTS.get(resource.key):
            set_defaults(value)
        self._validate(target, value, None, strict=options.strict)

        key = (target.namespace, metadata["name"])
        if self._storage.get(resource.key, key):
            raise already_exists(resource.group, resource.plural, metadata["name"])
        metadata["managedFields"] = update_managed_fields(
            None, value, FieldManager(options.manager, target.api_version)
        )

        if options.dry_run:
            return StoredObject(value, self._storage.revision)
        stored = self._storage.put(resource.key, key, value)
        if resource.key == DEFINITIONS.key:
            served = definitions.serve(self._catalog, stored.value)
            self._storage.collection(served.key)
        return stored

    def _check_namespace(self, target: Target, name: str) -> None:
        if not target.namespace:
            return
        namespace = self._storage.get(NAMESPACES.key, ("", target.namespace))
        if namespace is None:
            raise not_found("", "namespaces", target.namespace)
        if "deletionTimestamp" in namespace.value["metadata"]:
            message = f"unable to create new content in namespace {target.namespace}: it is being terminated"
            raise forbidden(target.resource.group, target.resource.plural, name, message)

    def _validate(self, target: Target, value: JsonObject, old: JsonObject | None, *, strict: bool) -> None:
        resource = target.resource
        admission.check_metadata(resource, value["metadata"])
        if resource.schemas is None:
            self._validate_built_in(resource, value, old)
            return
        schema = resource.schemas[target.version]
        unknown = schemas.prune(schema, value)
        if strict and unknown:
            raise bad_request("strict decoding error: " + ", ".join(f'unknown field "{one}"' for one in unknown))
        schemas.fill_defaults(schema, value)
        causes = list(schemas.validation_errors(schema, value))
        if old is not None and not causes:
            causes = list(schemas.transition_errors(schema, value, old))
        if causes:
            raise invalid(resource.group, resource.kind, value["metadata"]["name"], causes)

    def _validate_built_in(self, resource: Resource, value: JsonObject, old: JsonObject | None) -> None:
        try:
            if fill := admission.BUILT_IN_DEFAULTS.get(resource.key):
                fill(value)
            if resource.key == DEFINITIONS.key:
                definitions.establish(value)
            validation.check_built_in(resource, value, old)
        except (AttributeError, KeyError, TypeError) as error:
            # Built-in kinds have no schemas here, so a wrong type causes an exception where the value is used.
            raise bad_request(f"json: cannot unmarshal into Go value of type {resource.kind}: {error}") from error

    def replace(self, target: Target, body: Any, options: WriteOptions) -> StoredObject:
        resource = target.resource
        if target.subresource == "scale":
            old = self.find(target)
            value = apply_scale(old, body)
            return self._scale(target, old, value, options)

        old_or_none = self._storage.get(resource.key, target.key)
        if old_or_none is None:
            metadata_of_body = body.get("metadata") or {}
            if resource.create_on_update and not target.subresource:
                if metadata_of_body.get("uid"):
                    # The object was deleted after the client had read it.
                    message = (
                        f"Precondition failed: UID in precondition: {metadata_of_body['uid']}, UID in object meta: "
                    )
                    raise conflict(resource.group, resource.plural, target.name, message)
                metadata_of_body.pop("resourceVersion", None)
                return self.create(target, body, options)

        old = self.find(target)
        value = admission.read_body(target, body)
        if value["metadata"].get("resourceVersion", "0") == "0" and not resource.unconditional_update:
            message = "Invalid value: 0: must be specified for an update"
            causes = [cause("metadata.resourceVersion", "FieldValueInvalid", message)]
            raise invalid(resource.group, resource.plural, target.name, causes)
        return self._update(target, old, value, options)

    def patch(self, target: Target, content_type: str, patch: Any, options: WriteOptions) -> StoredObject:
        if content_type in APPLY:
            return self._apply(target, patch, options)
        old = self.find(target)
        if target.subresource == "scale":
            scale = self._patched(target, to_scale(old), content_type, patch)
            return self._scale(target, old, apply_scale(old, scale), options)
        current = {"apiVersion": target.api_version, "kind": target.resource.kind, **old.copy()}
        patched = self._patched(target, current, content_type, patch)
        if not target.resource.custom and not isinstance(patched.get("metadata"), dict):
            raise unprocessable_patch("metadata is not an object")
        return self._update(target, old, admission.read_body(target, patched, patching=True), options)

    def _scale(self, target: Target, old: StoredObject, value: JsonObject, options: WriteOptions) -> StoredObject:
        manager = FieldManager(options.manager, target.api_version, target.subresource)
        return self._update(
            target, old, value=value, options=options, managed=update_replicas_manager(old.value, value, manager)
        )

    def _apply(self, target: Target, config: Any, options: WriteOptions) -> StoredObject:
        # An apply replaces each list of these as a whole. Other built-in kinds merge their lists by keys.
        if not (target.resource.custom or target.resource.kind == "Ingress") or target.subresource:
            raise unsupported_media_type("the sandbox serves server-side apply only for custom resources and Ingresses")
        config = admission.read_body(target, config)
        config["metadata"].setdefault("name", target.name)
        manager = FieldManager(options.manager, target.api_version)
        old = self._storage.get(target.resource.key, target.key)
        if old is None:
            created = self.create(target, {"kind": target.resource.kind, **config}, replace(options, dry_run=True))
            value = managed_fields.apply_configuration(None, config, manager, force=options.force)
            created.value["metadata"]["managedFields"] = value["metadata"]["managedFields"]
            return created if options.dry_run else self._store(target, created.value)
        value = managed_fields.apply_configuration(old.value, config, manager, force=options.force)
        return self._update(target, old, value=value, options=options, managed=value["metadata"].get("managedFields"))

    def _patched(self, target: Target, current: JsonObject, content_type: str, patch: Any) -> JsonObject:
        if content_type == JSON_PATCH:
            return patches.json_patch(current, patch)
        strategic = content_type == STRATEGIC_MERGE and not target.resource.custom
        if content_type != MERGE_PATCH and not strategic:
            served = [JSON_PATCH, MERGE_PATCH, *(() if target.resource.custom else (STRATEGIC_MERGE,))]
            accepted = ", ".join(served)
            message = "the body of the request was in an unknown format - accepted media types include: "
            raise unsupported_media_type(message + accepted)
        if not isinstance(patch, dict):
            raise bad_request("json: cannot unmarshal array into Go value of type map[string]interface {}")
        merged = patches.strategic_merge(current, patch) if strategic else patches.merge_patch(current, patch)
        return dict(merged)

    def _update(
        self,
        target: Target,
        old: StoredObject,
        value: JsonObject,
        options: WriteOptions,
        managed: list[JsonObject] | None = None,
    ) -> StoredObject:
        """Validate and store the new value of an existing object.

        ``managed`` contains the ``managedFields`` after a server-side apply, or after a write to ``scale``.
        """
        self._check_identity(target, old, value["metadata"])
        previous = old.value

        # Admission changes the value in place, and watches share the stored value.
        value = _merge_subresource(target, old.copy(), value)
        metadata = value["metadata"]
        entries = requested_entries(previous, metadata.get("managedFields"), subresource=bool(target.subresource))
        for field in admission.SERVER_OWNED:
            metadata.pop(field, None)
            if field in previous["metadata"]:
                metadata[field] = previous["metadata"][field]

        self._validate(target, value, previous, strict=options.strict)
        if _spec_changed(target, previous, value):
            metadata["generation"] = previous["metadata"].get("generation", 0) + 1
        manager = FieldManager(options.manager, target.api_version, target.subresource)
        metadata["managedFields"] = (
            update_managed_fields(previous, value, manager, entries) if managed is None else managed
        )

        metadata["resourceVersion"] = previous["metadata"]["resourceVersion"]
        if patches.json_equal(previous, value):
            return old
        if options.dry_run:
            return StoredObject(value, old.revision)
        return self._store(target, value)

    def _store(self, target: Target, value: JsonObject) -> StoredObject:
        resource = target.resource
        metadata = value["metadata"]
        stored = self._storage.put(resource.key, target.key, value)
        if resource.key == DEFINITIONS.key:
            definitions.serve(self._catalog, stored.value)
        if "deletionTimestamp" in metadata and not metadata.get("finalizers"):
            self._remove(resource.key, target.key)
        return stored

    def _check_identity(self, target: Target, old: StoredObject, metadata: JsonObject) -> None:
        resource = target.resource
        current = old.value["metadata"]
        if metadata.setdefault("name", target.name) != target.name:
            name = metadata["name"]
            raise bad_request(f"the name of the object ({name}) does not match the name on the URL ({target.name})")
        if metadata.setdefault("namespace", target.namespace) != target.namespace:
            raise bad_request("the namespace of the provided object does not match the namespace sent on the request")
        if not target.namespace:
            del metadata["namespace"]
        if metadata.get("uid", current["uid"]) != current["uid"]:
            uids = f"UID in precondition: {metadata['uid']}, UID in object meta: {current['uid']}"
            message = f"Precondition failed: {uids}"
            raise conflict(resource.group, resource.plural, target.name, message)
        if metadata.get("resourceVersion", "0") not in {"0", current["resourceVersion"]}:
            raise conflict(resource.group, resource.plural, target.name)
        causes = list(admission.metadata_change_errors(current, metadata))
        if causes:
            raise invalid(resource.group, resource.kind, target.name, causes)

    def delete(
        self, target: Target, delete_options: Mapping[str, Any], options: WriteOptions
    ) -> tuple[StoredObject, bool]:
        """Delete the object. Return its last state, and False if a finalizer keeps it."""
        old = self.find(target)
        resource = target.resource
        metadata = old.value["metadata"]
        for field, value in (delete_options.get("preconditions") or {}).items():
            if value is not None and metadata.get(field) != value:
                message = f"Precondition failed: {field}: {value}, in object meta: {metadata.get(field)}"
                raise conflict(resource.group, resource.plural, target.name, message)

        if options.dry_run:
            return old, not metadata.get("finalizers")
        if not metadata.get("finalizers"):
            orphan = delete_options.get("propagationPolicy") == "Orphan"
            return self._remove(resource.key, target.key, orphan=orphan), True
        if "deletionTimestamp" in metadata:
            return old, False

        value = old.copy()
        value["metadata"] |= {"deletionTimestamp": timestamp(), "deletionGracePeriodSeconds": 0}
        if resource.generations:
            value["metadata"]["generation"] = metadata.get("generation", 0) + 1
        return self._storage.put(resource.key, target.key, value), False

    def _remove(self, resource: ResourceKey, key: Key, *, orphan: bool = False) -> StoredObject:
        stored = self._storage.remove(resource, key)
        if resource == NAMESPACES.key:
            for kind, within in self._storage.keys_in_namespace(key[1]):
                self._storage.remove(kind, within)
        if resource == DEFINITIONS.key:
            self._remove_custom_resource(stored.value)
        uid = stored.value["metadata"]["uid"]
        if self._storage.dependents(uid):
            asyncio.get_running_loop().call_later(
                GARBAGE_COLLECTION_DELAY_SECONDS, self._collect_dependents, uid, orphan
            )
        return stored

    def _remove_custom_resource(self, definition: JsonObject) -> None:
        key = definition["spec"]["group"], definition["spec"]["names"]["plural"]
        for within in tuple(self._storage.collection(key).objects):
            self._storage.remove(key, within)
        self._storage.remove_collection(key)
        self._catalog.remove(key)

    def _collect_dependents(self, uid: str, orphan: bool) -> None:
        """Delete the dependents that have no other owner, and remove the reference from the others."""
        options = WriteOptions("kube-controller-manager")
        for kind, key in self._storage.dependents(uid):
            resource = self._catalog.get(kind)
            stored = self._storage.get(kind, key)
            if resource is None or stored is None:
                continue
            target = Target(resource, resource.versions[0], "delete", *key)
            owners = stored.value["metadata"]["ownerReferences"]
            if not orphan and not any(self._storage.has_uid(o["uid"]) for o in owners):
                self.delete(target, {}, options)
                continue
            value = stored.copy()
            value["metadata"]["ownerReferences"] = [o for o in owners if o["uid"] != uid]
            self._update(replace(target, verb="update"), stored, value, options)


def _merge_subresource(target: Target, old: JsonObject, new: JsonObject) -> JsonObject:
    """Return the old value with the fields that this endpoint writes: `/status` the status, the main one the rest."""
    if target.subresource == "status":
        rest = {k: v for k, v in old.items() if k not in {"status", "metadata"}}
        status = {"status": new["status"]} if "status" in new else {}
        metadata = dict(old["metadata"])
        if not target.resource.custom:
            # For built-in kinds, the real server also accepts annotations here.
            metadata.pop("annotations", None)
            metadata |= {k: v for k, v in new["metadata"].items() if k == "annotations"}
        return {"metadata": metadata, **rest, **status}
    if target.version not in target.resource.status:
        return new
    rest = {k: v for k, v in new.items() if k != "status"}
    return {**rest, "status": old["status"]} if "status" in old else rest


def _spec_changed(target: Target, old: JsonObject, new: JsonObject) -> bool:
    if not target.resource.generations:
        return False
    if not target.resource.custom:
        return not patches.json_equal(old.get("spec"), new.get("spec"))
    ignored = {"metadata", "status"} if target.version in target.resource.status else {"metadata"}
    rest = [{k: v for k, v in o.items() if k not in ignored} for o in (old, new)]
    return not patches.json_equal(*rest)
