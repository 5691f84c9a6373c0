// Declares the functions and callback types that we use from Corosync's four client libraries. Each prototype
// is copied verbatim from Corosync's headers, and is parsed by prototypes.ts.

import { Library } from './library.ts'

/** Closed process groups, which provide membership and ordered multicast. See cpg_overview(3). */
export const libcpg: Library = new Library({
  soname: 'libcpg.so.4',
  debianPackage: 'libcpg4',
  prototypes: [
    'cs_error_t cpg_model_initialize (cpg_handle_t *handle, cpg_model_t model, cpg_model_data_t *model_data, void *context)',
    'cs_error_t cpg_finalize (cpg_handle_t handle)',
    'cs_error_t cpg_fd_get (cpg_handle_t handle, int *fd)',
    'cs_error_t cpg_max_atomic_msgsize_get (cpg_handle_t handle, uint32_t *size)',
    'cs_error_t cpg_context_get (cpg_handle_t handle, void **context)',
    'cs_error_t cpg_context_set (cpg_handle_t handle, void *context)',
    'cs_error_t cpg_dispatch (cpg_handle_t handle, cs_dispatch_flags_t dispatch_types)',
    'cs_error_t cpg_join (cpg_handle_t handle, const struct cpg_name *group)',
    'cs_error_t cpg_leave (cpg_handle_t handle, const struct cpg_name *group)',
    'cs_error_t cpg_mcast_joined (cpg_handle_t handle, cpg_guarantee_t guarantee, const struct iovec *iovec, unsigned int iov_len)',
    'cs_error_t cpg_membership_get (cpg_handle_t handle, struct cpg_name *groupName, struct cpg_address *member_list, int *member_list_entries)',
    'cs_error_t cpg_local_get (cpg_handle_t handle, unsigned int *local_nodeid)',
    'cs_error_t cpg_flow_control_state_get (cpg_handle_t handle, cpg_flow_control_state_t *flow_control_enabled)',
    'cs_error_t cpg_iteration_initialize (cpg_handle_t handle, cpg_iteration_type_t iteration_type, const struct cpg_name *group, cpg_iteration_handle_t *cpg_iteration_handle)',
    'cs_error_t cpg_iteration_next (cpg_iteration_handle_t handle, struct cpg_iteration_description_t *description)',
    'cs_error_t cpg_iteration_finalize (cpg_iteration_handle_t handle)',
    'typedef void (*cpg_deliver_fn_t) (cpg_handle_t handle, const struct cpg_name *group_name, uint32_t nodeid, uint32_t pid, void *msg, size_t msg_len)',
    'typedef void (*cpg_confchg_fn_t) (cpg_handle_t handle, const struct cpg_name *group_name, const struct cpg_address *member_list, size_t member_list_entries, const struct cpg_address *left_list, size_t left_list_entries, const struct cpg_address *joined_list, size_t joined_list_entries)',
    'typedef void (*cpg_totem_confchg_fn_t) (cpg_handle_t handle, struct cpg_ring_id ring_id, uint32_t member_list_entries, const uint32_t *member_list)',
  ],
})

/** Reports whether this node is quorate. See quorum_overview(3). */
export const libquorum: Library = new Library({
  soname: 'libquorum.so.5',
  debianPackage: 'libquorum5',
  prototypes: [
    'cs_error_t quorum_model_initialize (quorum_handle_t *handle, quorum_model_t model, quorum_model_data_t *model_data, uint32_t *quorum_type, void *context)',
    'cs_error_t quorum_finalize (quorum_handle_t handle)',
    'cs_error_t quorum_fd_get (quorum_handle_t handle, int *fd)',
    'cs_error_t quorum_context_get (quorum_handle_t handle, const void **context)',
    'cs_error_t quorum_context_set (quorum_handle_t handle, const void *context)',
    'cs_error_t quorum_dispatch (quorum_handle_t handle, cs_dispatch_flags_t dispatch_types)',
    'cs_error_t quorum_getquorate (quorum_handle_t handle, int *quorate)',
    'cs_error_t quorum_trackstart (quorum_handle_t handle, unsigned int flags )',
    'cs_error_t quorum_trackstop (quorum_handle_t handle)',
    'typedef void (*quorum_v1_quorum_notification_fn_t) (quorum_handle_t handle, uint32_t quorate, struct quorum_ring_id ring_id, uint32_t member_list_entries, const uint32_t *member_list)',
    'typedef void (*quorum_v1_nodelist_notification_fn_t) (quorum_handle_t handle, struct quorum_ring_id ring_id, uint32_t member_list_entries, const uint32_t *member_list, uint32_t joined_list_entries, const uint32_t *joined_list, uint32_t left_list_entries, const uint32_t *left_list)',
  ],
})

/** Reports the votes on which the quorum is based. See votequorum_overview(3). */
export const libvotequorum: Library = new Library({
  soname: 'libvotequorum.so.8',
  debianPackage: 'libvotequorum8',
  prototypes: [
    'cs_error_t votequorum_initialize (votequorum_handle_t *handle, votequorum_callbacks_t *callbacks)',
    'cs_error_t votequorum_finalize (votequorum_handle_t handle)',
    'cs_error_t votequorum_fd_get (votequorum_handle_t handle, int *fd)',
    'cs_error_t votequorum_context_get (votequorum_handle_t handle, void **context)',
    'cs_error_t votequorum_context_set (votequorum_handle_t handle, void *context)',
    'cs_error_t votequorum_dispatch (votequorum_handle_t handle, cs_dispatch_flags_t dispatch_types)',
    'cs_error_t votequorum_getinfo (votequorum_handle_t handle, unsigned int nodeid, struct votequorum_info *info)',
  ],
})

/** Reads, writes and tracks the daemon's configuration map. See cmap_overview(3). */
export const libcmap: Library = new Library({
  soname: 'libcmap.so.4',
  debianPackage: 'libcmap4',
  prototypes: [
    'cs_error_t cmap_initialize (cmap_handle_t *handle)',
    'cs_error_t cmap_initialize_map (cmap_handle_t *handle, cmap_map_t map)',
    'cs_error_t cmap_finalize (cmap_handle_t handle)',
    'cs_error_t cmap_fd_get (cmap_handle_t handle, int *fd)',
    'cs_error_t cmap_dispatch (cmap_handle_t handle, cs_dispatch_flags_t dispatch_types)',
    'cs_error_t cmap_context_get (cmap_handle_t handle, const void **context)',
    'cs_error_t cmap_context_set (cmap_handle_t handle, const void *context)',
    'cs_error_t cmap_set (cmap_handle_t handle, const char *key_name, const void *value, size_t value_len, cmap_value_types_t type)',
    'cs_error_t cmap_delete (cmap_handle_t handle, const char *key_name)',
    'cs_error_t cmap_get (cmap_handle_t handle, const char *key_name, void *value, size_t *value_len, cmap_value_types_t *type)',
    'cs_error_t cmap_inc (cmap_handle_t handle, const char *key_name)',
    'cs_error_t cmap_dec (cmap_handle_t handle, const char *key_name)',
    'cs_error_t cmap_iter_init (cmap_handle_t handle, const char *prefix, cmap_iter_handle_t *cmap_iter_handle)',
    'cs_error_t cmap_iter_next (cmap_handle_t handle, cmap_iter_handle_t iter_handle, char key_name[], size_t *value_len, cmap_value_types_t *type)',
    'cs_error_t cmap_iter_finalize (cmap_handle_t handle, cmap_iter_handle_t iter_handle)',
    'cs_error_t cmap_track_add (cmap_handle_t handle, const char *key_name, int32_t track_type, cmap_notify_fn_t notify_fn, void *user_data, cmap_track_handle_t *cmap_track_handle)',
    'cs_error_t cmap_track_delete (cmap_handle_t handle, cmap_track_handle_t track_handle)',
    'typedef void (*cmap_notify_fn_t) (cmap_handle_t cmap_handle, cmap_track_handle_t cmap_track_handle, int32_t event, const char *key_name, struct cmap_notify_value new_value, struct cmap_notify_value old_value, void *user_data)',
  ],
})
