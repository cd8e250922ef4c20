/**
 * What follows a keyword: `value` the rest of the line, `list` a block of free lines, `foreign` a block for keepalived's IPVS or
 * BFD process, or a block with keywords of its own.
 */
export type Form = 'value' | 'list' | 'foreign' | Grammar;
export type Grammar = ReadonlyMap<string, Form>;

/** Each entry has keywords, separated by white space, and their form. */
function grammar(...entries: readonly (readonly [string, Form])[]): Grammar {
  return new Map(
    entries.flatMap(([keywords, form]) => keywords.split(/\s+/).map((it) => [it, form] as const)),
  );
}

const trackLists = 'track_bfd track_file track_interface track_process track_script';

const globalDefs = grammar(
  ['notification_email', 'list'],
  // Added after 2.2.7.
  [
    `dbus_no_interface_name iproute_etc_dir iproute_usr_dir json_dump_file json_version snmp_rs_stats_update_interval
    snmp_vs_stats_update_interval state_dump_file stats_dump_file use_symlink_paths v3_checksum_as_v2
    vrrp_owner_ignore_adverts`,
    'value',
  ],
  [
    `bfd_cpu_affinity bfd_no_swap bfd_priority bfd_process_name bfd_rlimit_rtime bfd_rlimit_rttime bfd_rt_priority
    checker_cpu_affinity checker_log_all_failures checker_no_swap checker_priority checker_process_name
    checker_rlimit_rtime checker_rlimit_rttime checker_rt_priority config_save_dir data_use_instance
    dbus_service_name default_interface disable_local_igmp dynamic_interfaces enable_dbus enable_script_security
    enable_snmp_checker enable_snmp_keepalived enable_snmp_rfc enable_snmp_rfcv2 enable_snmp_rfcv3
    enable_snmp_vrrp enable_traps fifo_write_vrrp_states_on_reload include_check log_unknown_vrids lvs_flush
    lvs_flush_on_stop lvs_flush_onstop lvs_netlink_cmd_rcv_bufs lvs_netlink_cmd_rcv_bufs_force
    lvs_netlink_monitor_rcv_bufs lvs_netlink_monitor_rcv_bufs_force lvs_notify_fifo lvs_notify_fifo_script
    lvs_process_name lvs_sync_daemon lvs_timeouts max_auto_priority min_auto_priority_delay nftables
    nftables_counters nftables_ifindex nftables_ipvs nftables_ipvs_priority nftables_ipvs_start_fwmark
    nftables_priority no_checker_emails no_email_faults notification_email_from notify_fifo notify_fifo_script
    process_monitor_rcv_bufs process_monitor_rcv_bufs_force process_name process_names random_seed
    reload_check_config reload_file reload_repeat reload_time_file router_id rs_init_notifies script_user
    shutdown_script shutdown_script_timeout smtp_alert smtp_alert_checker smtp_alert_vrrp smtp_connect_timeout
    smtp_helo_name smtp_server snmp_socket startup_script startup_script_timeout tmp_config_directory umask
    vmac_addr_prefix vmac_prefix vrrp_check_unicast_src vrrp_cpu_affinity vrrp_down_timer_adverts
    vrrp_garp_extra_if vrrp_garp_interval vrrp_garp_lower_prio_delay vrrp_garp_lower_prio_repeat
    vrrp_garp_master_delay vrrp_garp_master_refresh vrrp_garp_master_refresh_repeat vrrp_garp_master_repeat
    vrrp_gna_interval vrrp_higher_prio_send_advert vrrp_ipsets vrrp_iptables vrrp_lower_prio_no_advert
    vrrp_mcast_group4 vrrp_mcast_group6 vrrp_min_garp vrrp_netlink_cmd_rcv_bufs vrrp_netlink_cmd_rcv_bufs_force
    vrrp_netlink_monitor_rcv_bufs vrrp_netlink_monitor_rcv_bufs_force vrrp_no_swap vrrp_notify_fifo
    vrrp_notify_fifo_script vrrp_notify_priority_changes vrrp_priority vrrp_process_name vrrp_rlimit_rtime
    vrrp_rlimit_rttime vrrp_rt_priority vrrp_rx_bufs_multiplier vrrp_rx_bufs_policy vrrp_skip_check_adv_addr
    vrrp_startup_delay vrrp_strict vrrp_version vrrp_vmac_garp_intvl`,
    'value',
  ],
);

const syncGroup = grammar(
  [`group ${trackLists}`, 'list'],
  [
    `global_tracking notify notify_backup notify_fault notify_master notify_priority_changes notify_stop smtp_alert
    sync_group_tracking_weight`,
    'value',
  ],
);

const instance = grammar(
  [trackLists, 'list'],
  [
    'unicast_peer virtual_ipaddress virtual_ipaddress_excluded virtual_routes virtual_rules',
    'list',
  ],
  ['authentication', grammar(['auth_pass auth_type', 'value'])],
  // Added after 2.2.7.
  ['auth_hmac', grammar(['active_key anti_replay key mode time_window', 'value'])],
  [
    'no_virtual_ipaddress owner_ignore_adverts thread_timer_expired timer_expired_backup v3_checksum_as_v2',
    'value',
  ],
  [
    `accept advert_int check_unicast_src debug dont_track_primary down_timer_adverts garp_extra_if
    garp_lower_prio_delay garp_lower_prio_repeat garp_master_delay garp_master_refresh
    garp_master_refresh_repeat garp_master_repeat higher_prio_send_advert interface kernel_rx_buf_size
    linkbeat_use_polling lower_prio_no_advert lvs_sync_daemon_interface mcast_dst_ip mcast_src_ip native_ipv6
    no_accept nopreempt notify notify_backup notify_deleted notify_fault notify_master
    notify_master_rx_lower_pri notify_priority_changes notify_stop old_unicast_checksum preempt preempt_delay
    priority promote_secondaries skip_check_adv_addr smtp_alert state strict_mode track_src_ip
    unicast_fault_no_peer unicast_src_ip unicast_ttl use_ipvlan use_vmac use_vmac_addr version virtual_router_id
    vmac_garp_intvl vmac_xmit_base vrf`,
    'value',
  ],
);

/** The keywords of keepalived 2.2.7 to 2.3.3, and `auth_hmac` of 2.4. */
export const keepalivedGrammar: Grammar = grammar(
  ['global_defs', globalDefs],
  ['vrrp_sync_group', syncGroup],
  ['vrrp_instance', instance],
  ['vrrp_script', grammar([`fall init_fail interval rise script timeout user weight`, 'value'])],
  ['track_file vrrp_track_file', grammar(['file init_file weight', 'value'])],
  [
    'vrrp_track_process',
    grammar([
      `delay fork_delay full_command param_match process quorum quorum_max terminate_delay weight`,
      'value',
    ]),
  ],
  ['track_group', grammar(['group', 'list'])],
  [
    'garp_group',
    grammar(['garp_interval gna_interval interface', 'value'], ['interfaces', 'list']),
  ],
  [
    'interface_up_down_delays linkbeat_interfaces static_ipaddress static_routes static_rules',
    'list',
  ],
  ['SSL bfd_instance virtual_server virtual_server_group', 'foreign'],
  [
    `child_wait_time instance linkbeat_use_polling namespace_with_ipsets net_namespace net_namespace_ipvs use_pid_dir`,
    'value',
  ],
);

function entriesOf(form: Form): readonly (readonly [string, Form])[] {
  return typeof form === 'string' ? [] : [...form].flatMap((it) => [it, ...entriesOf(it[1])]);
}

const entries = entriesOf(keepalivedGrammar);
const keywords = new Set(entries.map(([keyword]) => keyword));
const lists = new Set(entries.filter(([, form]) => form === 'list').map(([keyword]) => keyword));

/** Whether any block has this keyword. */
export function isKeyword(word: string): boolean {
  return keywords.has(word);
}

/** Whether the keyword opens a list in any block. */
export function isList(word: string): boolean {
  return lists.has(word);
}
